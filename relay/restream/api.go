package restream

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/storage/origin"
	"shoal/internal/sys/sandbox"
	"shoal/relay"
	"shoal/relay/icecast"
)

// SettingName is the name of the per-stream setting.
const SettingName = "restream"

// Options holds the optional dependencies of a Forwarder.
type Options struct {
	// Radio supplies the audio for Icecast targets.
	Radio *icecast.Server
	// Upgraded reports whether every node supports Icecast targets.
	Upgraded func() bool
	// SupportsKeepFrame reports whether every node supports Target.KeepFrame.
	SupportsKeepFrame func() bool
	// Break reports whether a stream's owner has paused it, and with which message. If it is set,
	// Sandbox and Log are required.
	Break   func(context.Context, media.LiveID) (message string, paused bool)
	Sandbox *sandbox.Sandbox
	Log     *slog.Logger
	// Privacy returns a stream's privacy. It is called for every frame.
	Privacy func(media.LiveID) catalog.Privacy
	// Origins decides whether a frame may be repeated as a still. Without it, only the frame's flags do.
	Origins *origin.Checker
	// Uplink makes uploads yield to the RTMP targets.
	Uplink *uplink.Scheduler
}

// needsUpgrade reports whether some node is too old for a target.
func (o Options) needsUpgrade(t Target) bool {
	if t.isIcecast() {
		return o.Upgraded != nil && !o.Upgraded()
	}
	return t.KeepFrame && o.SupportsKeepFrame != nil && !o.SupportsKeepFrame()
}

// Register calls Forwarder.Register on a new Forwarder, without options.
func Register(s *jobs.Supervisor, streams relay.Lives, capacity relay.Capacity, reg prometheus.Registerer) api.Routes {
	return NewWithCapacity(streams, capacity, reg).Register(s, Options{})
}

// Register adds the jobs that forward a stream to its targets, and returns the setting's routes.
func (f *Forwarder) Register(s *jobs.Supervisor, o Options) api.Routes {
	f.opts = o
	// Targets come from two settings, which run the same kind of job. Split gives each job a
	// setting with exactly one target, so Targets[0] is that job's target.
	for _, name := range []string{SettingName, accountsSettingName} {
		jobs.Register(s, jobs.Spec[Setting]{
			Name: name, OnIngestNode: true, Split: Setting.Split, Grants: Grants, Run: f.Run,
			Promise: promise, Label: func(s Setting) string { return grants.Host(s.Targets[0].URL) },
			Local: func(ctx context.Context, s Setting) bool { return s.Targets[0].isLocal(ctx) },
		})
	}
	return routes{jobs: s, setting: api.Setting[Request, Setting, View]{
		Name: SettingName, Summary: "restream targets", Grant: Grants.Name, Show: Setting.View,
		Save: func(_ context.Context, r api.SettingRequest, in Request, old *Setting) (Setting, error) {
			old = cmp.Or(old, &Setting{})
			setting, err := in.Apply(*old, r.Video.Live.Key, r.Admin)
			// If Apply has failed, setting has no targets, so the next steps do nothing and err is returned.
			setting.attribute(old, r.User.ID)
			if slices.ContainsFunc(setting.Targets, o.needsUpgrade) {
				return Setting{}, state.ErrNotYet
			}
			return setting, err
		},
	}}
}

type routes struct {
	setting api.Routes
	jobs    *jobs.Supervisor
}

// Operations implements api.Routes.
func (r routes) Operations() []api.Operation {
	return append(r.setting.Operations(), api.Handle(api.Operation{
		ID: "takeOverRestream", Method: "POST", Path: "/lives/{id}/restream/takeover", Subject: api.LiveSubject, Access: api.Owner,
		Summary: "Send a stream's restreams from this ingest node until its unreachable public server returns.",
	}, r.takeOver))
}

// takeOver makes this ingest node send a stream's restreams, of both settings, in place of the
// unreachable public server that normally sends them.
func (r routes) takeOver(c *api.Call, _, _ *api.None) (api.None, error) {
	if err := c.CheckConfigure(); err != nil {
		return api.None{}, err
	}
	tookTargets := r.jobs.TakeOver(c.Video.LiveID(), SettingName)
	tookAccounts := r.jobs.TakeOver(c.Video.LiveID(), accountsSettingName)
	if !tookTargets && !tookAccounts {
		return api.None{}, api.Errorf(http.StatusConflict, "This node does not receive the stream, or its public server is reachable.")
	}
	return api.None{}, nil
}
