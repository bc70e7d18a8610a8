package pull

import (
	"context"

	"shoal/cluster/state"
	"shoal/ingest/convert"
	"shoal/ingest/limit"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

// Register adds the job that pulls from a stream's camera, and returns the setting's routes.
func Register(s *jobs.Supervisor, limiter *limit.Limiter, converter *convert.Converter) api.Routes {
	return RegisterOn(nil, s, limiter, converter)
}

// promise declares the health check that the camera or URL can be received. The boolean of each
// reason says whether it is only a warning.
var promise = &jobs.Promise{
	Check:    "camera",
	Failed:   jobs.NewReason("camera_failed", false),
	Degraded: jobs.NewReason("camera_degraded", true),
	Feeds:    true,
}

// RegisterOn is like Register. Unless n is nil, the setting also accepts other servers' streams.
func RegisterOn(n *Node, s *jobs.Supervisor, limiter *limit.Limiter, converter *convert.Converter) api.Routes {
	p := &Puller{node: n, Limiter: limiter, Converter: converter, Enabled: func(id media.LiveID) bool { return !s.Removed(id, Name) }}
	jobs.Register(s, jobs.Spec[Setting]{
		Name:    Name,
		Promise: promise,
		Label:   Setting.Host,
		Host:    Setting.Host,
		Node:    Setting.pinnedNode,
		Split:   Setting.activeParts,
		Grants:  Grants,
		Run:     p.Run,
	})
	return api.Setting[Request, Setting, View]{
		Name: Name, Summary: "camera or source URL", Grant: Grants.Name, Show: Setting.View, Save: p.save, KeepsTarget: Request.KeepsCamera,
	}
}

// save validates a request and converts it to the stored Setting. For a new URL of another server,
// it also restricts the local stream: Node.restrict turns off its replay and keeps it from being
// federated.
func (p *Puller) save(ctx context.Context, r api.SettingRequest, in Request, old *Setting) (Setting, error) {
	s, err := in.Apply(old)
	// Whoever enters a new URL or resumes a suspended one becomes its author.
	if old == nil || old.Suspended || old.URL != s.URL {
		s.Authorship = streamconfig.Authorship{AddedBy: r.User.ID}
	} else {
		s.Authorship = old.Authorship
	}
	// Only administrators may pull from a private address.
	if err == nil && !r.Admin {
		err = fetch.CheckHost(s.Host())
	}
	if err == nil && in.Sound != nil {
		s.Sound, err = p.chooseSound(s, *in.Sound, auth.CanAdminister(r.User))
	}
	if err != nil {
		return s, err
	}
	if !s.isCamera() {
		err = p.acceptRemoteSource(ctx, r, &s, old)
	}
	return s, err
}

// acceptRemoteSource checks that this node may pull another server's stream, restricts the local
// stream if necessary, and sets s.UnlistPending. The old setting may be nil.
func (p *Puller) acceptRemoteSource(ctx context.Context, r api.SettingRequest, s, old *Setting) error {
	if p.node == nil {
		return api.Invalid("url", "must be an rtsp:// or rtsps:// URL")
	}
	if !p.node.Upgraded() {
		return state.ErrNotYet // an older node would take the URL for a camera's
	}
	wasRestrictedForURL := old != nil && !old.KeepSettings && old.URL == s.URL
	if !s.KeepSettings && !wasRestrictedForURL {
		// The URL is new, or KeepSettings was just turned off. If the instance does not federate
		// yet, Unlister makes the stream unlisted once it does.
		err := p.node.restrict(ctx, r.Video)
		s.UnlistPending = !p.node.Federated
		return err
	}
	if old != nil {
		s.UnlistPending = old.UnlistPending
	}
	return nil
}
