package soundout

import (
	"cmp"
	"context"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/live/jobs"
)

const (
	settingName = "soundout"

	defaultBufferMillis = 2000
	minBufferMillis     = 500
)

// Setting selects the sound card that plays a stream.
type Setting struct {
	Node   string `json:"node" narrow:"none" rule:"line,max=100" doc:"ID of the node that has the card. The default is the node that handles the request."`
	Device string `json:"device" narrow:"grant,remove" rule:"required,line,min=1,max=400" doc:"ID of one of the node's outputs."`
	Buffer int    `json:"buffer" narrow:"none" rule:"min=0,max=10000" doc:"Milliseconds of audio to keep in reserve, at least 500. The default is 2000."`
	Gain   int    `json:"gain" narrow:"none" rule:"min=-40,max=12" doc:"Added to the stream's level, in dB."`
	Mono   bool   `json:"mono" narrow:"none" doc:"Play a mix of both channels on each side."`
}

// promise defines the health check that reports whether the sound card plays the stream.
var promise = &jobs.Promise{
	Check:    "sound_output",
	Failed:   jobs.NewReason("sound_output_failed", false),  // an error
	Degraded: jobs.NewReason("sound_output_degraded", true), // only a warning
	Delivers: true,
}

// Register adds the job and returns the setting's routes. Only an administrator can save it,
// because the card plays the stream whatever its privacy.
func (svc *Service) Register(supervisor *jobs.Supervisor) api.Routes {
	jobs.Register(supervisor, jobs.Spec[Setting]{
		Name:    settingName,
		Promise: promise,
		Node:    func(s Setting) string { return s.Node },
		Grants:  Grants,
		Run:     svc.run,
	})
	return api.Setting[Setting, storedSetting, Setting]{
		Name: settingName, Summary: "sound card output", Grant: Grants.Name, AdminOnly: true,
		Since:    state.CommandSet050,
		Validate: svc.validate,
		Show:     func(s storedSetting) Setting { return s.Setting },
		Save: func(_ context.Context, r api.SettingRequest, in Setting, _ *storedSetting) (storedSetting, error) {
			return storedSetting{Setting: svc.withDefaults(in), AddedBy: r.User.ID}, nil
		},
	}
}

func (svc *Service) withDefaults(s Setting) Setting {
	s.Node = cmp.Or(s.Node, svc.Self)
	s.Buffer = cmp.Or(s.Buffer, defaultBufferMillis)
	return s
}

// validate accepts a card that is not connected, so that the setting can be edited meanwhile.
func (svc *Service) validate(s Setting) error {
	s = svc.withDefaults(s)
	switch {
	case s.Buffer < minBufferMillis:
		return api.Invalid("buffer", "must be at least 500 milliseconds")
	case !svc.Cards.HasNode(s.Node):
		return api.Invalid("node", "must be the ID of a node that carries media")
	}
	return nil
}
