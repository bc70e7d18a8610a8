package pull

import (
	"context"

	"shoal/ingest/convert"
	"shoal/ingest/limit"
	"shoal/internal/api"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

// Register adds the job that pulls from a stream's camera, and returns the setting's routes.
func Register(s *jobs.Supervisor, limiter *limit.Limiter, converter *convert.Converter) api.Routes {
	p := &Puller{Limiter: limiter, Converter: converter, Enabled: func(id media.LiveID) bool { return !s.Removed(id, Name) }}
	jobs.Register(s, jobs.Spec[Setting]{Name: Name, Run: p.Run})
	return api.Setting[Request, Setting, View]{
		Name: Name, Summary: "RTSP camera", Show: Setting.View, Save: save, KeepsTarget: Request.KeepsCamera,
	}
}

func save(_ context.Context, r api.SettingRequest, in Request, old *Setting) (Setting, error) {
	s, err := in.Apply(old)
	if err == nil && !r.Admin {
		err = fetch.CheckHost(s.Host())
	}
	return s, err
}
