package timeline

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/trim"
)

// forwardedParts is how many of a stream's latest parts (replays) onHolder considers when it looks
// for a node that has their recordings.
const forwardedParts = 50

// Operations implements api.Routes.
func (s *Service) Operations() []api.Operation {
	const path = "/lives/{id}/timeline"
	all := []api.Operation{
		api.Handle(api.Operation{
			ID: "getTimeline", Method: "GET", Path: path,
			Summary: "Get what a stream has recorded, by the clock, with its program and the cuts that the timetable suggests.",
		}, s.get),
		api.Handle(api.Operation{
			ID: "getTimelineEdit", Method: "GET", Path: path + "/edit",
			Summary: "Get the progress of a stream's last edit.",
		}, s.getEdit),
		api.Handle(api.Operation{
			ID: "editTimeline", Method: "POST", Path: path + "/edit", Status: http.StatusAccepted,
			Summary: "Split, join or move a stream's replays, or give them talks. The recordings are copied in the background.",
		}, s.edit),
		api.Handle(api.Operation{
			ID: "previewTimeline", Method: "POST", Path: path + "/check",
			Summary: "Get the outcome of an edit, and the disk space that it needs, without applying it.",
		}, s.check),
	}
	for i := range all {
		all[i].Subject, all[i].Access, all[i].Run = api.VideoSubject, api.Owner, s.onHolder(all[i].Run)
	}
	return all
}

// onHolder wraps a handler, so that it runs on a node that has the stream's recordings. The request
// may name the stream or one of its replays. The handler always finds the stream in Call.Video.
func (s *Service) onHolder(run func(*api.Call) error) func(*api.Call) error {
	return func(c *api.Call) error {
		if err := s.loadStream(c); err != nil {
			return err
		}
		// If this node has an edit of the stream, it also has the recordings, and no other node
		// knows the edit's progress.
		if s.Progress(c.Video.UUID).State != StateIdle {
			return run(c)
		}
		v, err := s.load(c.Context(), &c.Video, c.CanManage)
		if err != nil {
			return err
		}
		// A time that is missing or invalid is zero here. The handler rejects an invalid one later.
		from, _ := time.Parse(time.RFC3339, c.Request.URL.Query().Get("from"))
		to, _ := time.Parse(time.RFC3339, c.Request.URL.Query().Get("to"))
		var sessions []string
		for _, e := range v.between(from, to) {
			if e.Video != "" {
				sessions = append(sessions, e.Recording)
			}
		}
		if (trim.Routes{Editor: s.Editor, Replicas: s.Replicas}).Forward(c, sessions[max(len(sessions)-forwardedParts, 0):]) {
			return nil
		}
		return run(c)
	}
}

// loadStream replaces the call's video by the stream that has recorded it.
func (s *Service) loadStream(c *api.Call) error {
	ctx := c.Context()
	id, err := state.Get(ctx, s.State, func(q state.Querier) (int64, error) { return talks.StreamOf(ctx, q, c.Video.UUID) })
	if errors.Is(err, catalog.ErrNotFound) {
		return api.Errorf(http.StatusNotFound, "This video is not from a live stream, or its stream was deleted.")
	}
	if err != nil {
		return err
	}
	c.Video, err = s.Editor.Catalog.Video(ctx, strconv.FormatInt(id, 10))
	if err != nil {
		return err
	}
	return c.CheckOwner(c.CanManage(&c.Video))
}

func (s *Service) get(c *api.Call, q *Query, _ *api.None) (Timeline, error) {
	return s.Get(c.Context(), &c.Video, c.CanManage, *q)
}

func (s *Service) getEdit(c *api.Call, _, _ *api.None) (Progress, error) {
	return s.Progress(c.Video.UUID), nil
}

func (s *Service) edit(c *api.Call, _ *api.None, body *Edit) (Preview, error) {
	return s.Apply(c.Context(), &c.Video, c.CanManage, *body)
}

func (s *Service) check(c *api.Call, _ *api.None, body *Edit) (Preview, error) {
	return s.Preview(c.Context(), &c.Video, c.CanManage, *body)
}
