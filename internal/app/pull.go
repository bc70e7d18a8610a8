package app

import (
	"context"
	"errors"

	"shoal/federation/rest"
	"shoal/ingest/limit"
	"shoal/ingest/pull"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

// attachPull lets a stream's owner name a camera that one node pulls from.
func attachPull(n *Node) error {
	puller := &pull.Puller{
		Limiter: limit.New(pull.Name, n.cfg.Ingest, n.publish, n.log, n.metrics), Converter: n.converter,
		Enabled: func(id media.LiveID) bool {
			s, err := streamconfig.Get[pull.Setting](context.Background(), n.settings, id, pull.Name)
			return s != nil || err != nil
		},
	}
	jobs.Register(n.jobs, jobs.Spec[pull.Setting]{Name: pull.Name, Run: puller.Run})
	n.mountSetting(rest.Setting[pull.Request, pull.Setting, pull.View]{
		Name: pull.Name, Summary: "RTSP camera", Show: pull.Setting.View, Save: savePull, KeepsTarget: pull.Request.KeepsCamera,
	})
	return nil
}

func savePull(_ context.Context, r rest.SettingRequest, in pull.Request, old *pull.Setting) (pull.Setting, error) {
	s, err := in.Apply(old)
	if invalid, ok := errors.AsType[*pull.FieldError](err); ok {
		return s, rest.Invalid(invalid.Field, invalid.Text)
	}
	if err == nil && !r.Admin {
		err = fetch.CheckHost(s.Host())
	}
	return s, err
}
