package languages

import (
	"context"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/live/jobs"
)

// SoundCards captures audio on a node; capture.Service implements it.
type SoundCards interface {
	// HasNode reports whether a node can have sound cards.
	HasNode(id string) bool
	// RunSpeech publishes a device's channels with a stream key, until ctx ends or it fails.
	RunSpeech(ctx context.Context, job *jobs.Job, key, device, channels string) error
}

// languageInput is the input of a sound card that feeds a language.
type languageInput struct {
	Node     string `json:"node" narrow:"none" rule:"required,line,max=100" doc:"ID of the node that has the sound card."`
	Audio    string `json:"audio" narrow:"id" rule:"required,line,max=400" doc:"ID of the sound card."`
	Channels string `json:"channels" narrow:"id" rule:"required" enum:"mono,left,right"`
}

// node returns the node whose sound cards feed the stream's languages, or "".
func (s setting) node() string {
	for _, l := range s.Languages {
		if l.Input != nil {
			return l.Input.Node
		}
	}
	return ""
}

// checkInput validates a language's new input against its stored one, old. The node argument is the
// node that the stream's preceding languages use, or "".
func (a API) checkInput(field string, in, old *languageInput, node string, admin bool) error {
	switch {
	case in == nil:
	case node != "" && in.Node != node:
		return api.Invalid(field+"input.node", "must be the same for all of a stream's languages")
	case old != nil && *in == *old: // anyone may keep an input unchanged
	case !admin:
		return api.CodeErrorf(http.StatusForbidden, api.CodeAdminRequired, "Only an administrator can use a sound card.")
	case !a.SoundCards.HasNode(in.Node):
		return api.Invalid(field+"input.node", "must be the ID of a node that carries media")
	}
	return nil
}

// inputPromise is the check that an interpreter's sound card can be captured.
var inputPromise = &jobs.Promise{Check: "language_input", Failed: jobs.NewReason("capture_failed", false), Feeds: true}

// RegisterJobs adds a job for each language that a sound card feeds.
func (a API) RegisterJobs(supervisor *jobs.Supervisor) {
	jobs.Register(supervisor, jobs.Spec[setting]{
		Name: SettingName, Node: setting.node, Grants: InputGrants, Promise: inputPromise,
		Label: func(s setting) string { return s.Languages[0].Code },
		// Each job gets a setting with only its own language, which Label and Run rely on.
		Split: func(s setting) map[string]setting {
			parts := map[string]setting{}
			for _, l := range s.Languages {
				if l.Input != nil {
					parts[l.Code] = setting{[]language{l}}
				}
			}
			return parts
		},
		Run: func(ctx context.Context, job *jobs.Job, s setting) error {
			l := s.Languages[0]
			return a.SoundCards.RunSpeech(ctx, job, l.Key, l.Input.Audio, l.Input.Channels)
		},
	})
}
