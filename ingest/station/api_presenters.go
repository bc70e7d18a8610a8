package station

import (
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/stations"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

type newPresenter struct {
	Name string `json:"name" rule:"required,line,min=1,max=60"`
}

type presenter struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Password string `json:"password" doc:"Replaces the stream key in an encoder. The presenter's page is /present#PASSWORD."`
}

type presenterList struct {
	Presenters []presenter `json:"presenters" doc:"By name."`
}

func (s *Service) listPresenters(c *api.Call, _, _ *api.None) (presenterList, error) {
	reply := presenterList{[]presenter{}}
	if err := c.CheckConfigure(); err != nil {
		return reply, err
	}
	stream, err := s.opts.Store.Get(c.Context(), c.Video.LiveID())
	for _, p := range stream.Presenters {
		reply.Presenters = append(reply.Presenters, presenter{p.ID(), p.Name, p.Password})
	}
	slices.SortFunc(reply.Presenters, func(a, b presenter) int { return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)) })
	return reply, err
}

func (s *Service) addPresenter(c *api.Call, _ *api.None, body *newPresenter) (presenter, error) {
	if err := c.CheckConfigure(); err != nil {
		return presenter{}, err
	}
	name := strings.TrimSpace(body.Name)
	if name == "" {
		return presenter{}, api.Invalid("name", "must not be blank")
	}
	p, err := s.opts.Store.AddPresenter(c.Context(), c.Video.LiveID(), name)
	if errors.Is(err, stations.ErrPresenterExists) || errors.Is(err, stations.ErrPresenterLimit) {
		err = api.Invalid("name", err.Error())
	}
	return presenter{p.ID(), p.Name, p.Password}, err
}

func (s *Service) deletePresenter(c *api.Call, _, _ *api.None) (api.None, error) {
	ctx, id := c.Context(), c.Video.LiveID()
	if err := c.CheckConfigure(); err != nil {
		return api.None{}, err
	}
	stream, err := s.opts.Store.Get(ctx, id)
	i := slices.IndexFunc(stream.Presenters, func(p stations.Presenter) bool { return p.ID() == c.Request.PathValue("presenter") })
	if i < 0 {
		return api.None{}, err // nil if the presenter is already gone
	}
	if err := s.opts.Store.RemovePresenter(ctx, id, stream.Presenters[i]); err != nil {
		return api.None{}, err
	}
	if streamID := s.presenterStream(ctx, id, stream.Presenters[i].Name); streamID != "" {
		s.opts.Broadcasts.Expel(streamID)
	}
	return api.None{}, nil
}

// presenterKey is a request body, so that proxies do not log the password.
type presenterKey struct {
	Key string `json:"key" rule:"required,line,max=100" doc:"The presenter's password."`
}

type presenterStatus struct {
	StreamName string `json:"streamName"`
	Name       string `json:"name" doc:"Of the presenter."`
	Show       string `json:"show" doc:"The show that is scheduled now, if any."`
	State      string `json:"state" enum:"live,rehearsal,taken,free,off" doc:"With live and rehearsal, this presenter is connected. With taken, another source is. With free, the broadcast runs without a live source."`
	Listeners  int    `json:"listeners"`
	WebRTC     bool   `json:"webrtc" doc:"The server accepts a browser's microphone."`

	SecondsLeft   int    `json:"secondsLeft" doc:"Until the end of the show, or 0 without one."`
	NextShow      string `json:"nextShow" doc:"The next show within a day, if any."`
	SecondsToNext int    `json:"secondsToNext" doc:"Until that show starts."`
	Source        string `json:"source" enum:"none,presenter,encoder,schedule,fallback" doc:"What listeners hear now."`
	SourceName    string `json:"sourceName" doc:"Of the presenter, or of the slot whose playlist is playing."`
	Title         string `json:"title" doc:"The current track; may be empty."`
}

func (s *Service) getPresenterStatus(c *api.Call, _ *api.None, in *presenterKey) (presenterStatus, error) {
	ctx := c.Context()
	name, key, err := s.opts.Store.Login(ctx, in.Key)
	if err != nil {
		return presenterStatus{}, err
	}
	v, err := s.opts.Catalog.LiveByKey(ctx, key)
	// Login returns no name if the password belongs to no presenter.
	if name == "" || errors.Is(err, catalog.ErrNotFound) {
		return presenterStatus{}, api.Errorf(http.StatusNotFound, "This link is not valid, or was revoked.")
	} else if err != nil {
		return presenterStatus{}, err
	}
	stream, err := s.opts.Store.Get(ctx, v.LiveID())
	if err != nil {
		return presenterStatus{}, err
	}
	status, _ := s.opts.Broadcasts.Inspect(ctx, v.LiveID())
	reply := presenterStatus{
		StreamName: v.Name,
		Name:       name,
		State:      s.presenterState(ctx, v.LiveID(), name, &status),
		Listeners:  s.opts.Listeners(v.UUID),
		WebRTC:     s.opts.WebRTC || s.opts.WebRTCTurnedOn != nil && s.opts.WebRTCTurnedOn(),
		Source:     "none",
	}
	if source := sourceOf(&status); source != "" {
		reply.Source, reply.SourceName, reply.Title = source, status.SourceName, s.opts.Title(v.LiveID())
	}
	reply.addShows(stream.Schedule, s.opts.Now())
	return reply, nil
}

// addShows fills in the current and the next show. It gives durations, because the schedule follows
// the station's clock, which the presenter's may not agree with.
func (p *presenterStatus) addShows(schedule *stations.Schedule, now time.Time) {
	secondsTo := func(t time.Time) int { return int(math.Ceil(t.Sub(now).Seconds())) }
	for _, a := range schedule.Between(now, now.Add(24*time.Hour)) {
		if !a.Show {
			continue
		}
		if a.Start.After(now) {
			p.NextShow, p.SecondsToNext = a.Name, secondsTo(a.Start)
			return
		}
		p.Show, p.SecondsLeft = a.Name, secondsTo(a.End)
	}
}

// presenterState returns the value of presenterStatus.State.
func (s *Service) presenterState(ctx context.Context, id media.LiveID, name string, status *broadcast.Status) string {
	switch s.presenterStream(ctx, id, name) {
	case id:
		return "live"
	case catalog.RehearsalID(id):
		return "rehearsal"
	}
	switch {
	case isLive(sourceOf(status)):
		return "taken"
	case status.State.IsOpen():
		return "free"
	}
	return "off"
}
