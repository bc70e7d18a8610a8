package station

import (
	"errors"
	"slices"
	"strings"

	"shoal/internal/api"
	"shoal/internal/catalog/stations"
)

type newPresenter struct {
	Name string `json:"name" rule:"required,line,min=1,max=60"`
}

type presenter struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Password string `json:"password" doc:"Replaces the stream key in an encoder."`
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
		return api.None{}, err
	}
	if err := s.opts.Store.RemovePresenter(ctx, id, stream.Presenters[i]); err != nil {
		return api.None{}, err
	}
	if streamID := s.presenterStream(ctx, id, stream.Presenters[i].Name); streamID != "" {
		s.opts.Broadcasts.Expel(streamID)
	}
	return api.None{}, nil
}
