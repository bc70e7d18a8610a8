package rest

import (
	"context"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/status"
	"shoal/internal/media"
)

// statusListTimeout limits the wait for other nodes, for all streams of a list together.
const statusListTimeout = 3 * time.Second

type streamStatuses struct {
	Streams map[string]status.StreamStatus `json:"streams" doc:"By the stream's UUID."`
}

// getStatuses returns the status of each broadcast and rehearsal that the caller can manage.
func (a *API) getStatuses(c *call, _ *None, _ *None) (streamStatuses, error) {
	ctx, cancel := context.WithTimeout(c.Context(), statusListTimeout)
	defer cancel()
	reply := streamStatuses{map[string]status.StreamStatus{}}
	for id, hasRehearsal := range a.activeStreams() {
		v, err := a.catalog.Video(c.Context(), string(id))
		if catalog.IgnoreNotFound(err) != nil {
			return reply, err
		}
		if err != nil {
			continue // the stream was deleted
		}
		if !c.CanManage(&v) {
			continue
		}
		s, _ := a.inspect(ctx, id)
		var rehearsal *broadcast.Status
		if hasRehearsal {
			r, _ := a.inspect(ctx, catalog.RehearsalID(id))
			rehearsal = &r
		}
		reply.Streams[v.UUID] = status.Of(&s, rehearsal, c.paused(&v))
	}
	return reply, nil
}

// activeStreams returns a map whose keys are all streams with a running broadcast or rehearsal. The
// value is true if a rehearsal is running.
func (a *API) activeStreams() map[media.LiveID]bool {
	hasRehearsal := map[media.LiveID]bool{}
	for _, s := range a.Lives.Running() {
		if s.RehearsalOf != "" {
			hasRehearsal[s.RehearsalOf] = true
		} else if _, isListed := hasRehearsal[s.ID]; !isListed {
			hasRehearsal[s.ID] = false
		}
	}
	return hasRehearsal
}

// addInterruption marks a listed stream whose broadcast is open but has no media. PeerTube's state
// for it is still "published".
func (c *call) addInterruption(b *shape.VideoBase, v *catalog.Video) {
	if !v.IsLive || v.Remote != nil || v.State != catalog.Published {
		return
	}
	s, hasStatus := c.api.Lives.Get(v.LiveID())
	live := shape.Live{State: stateOf(v, &s, hasStatus)}
	// s.Node is the node that receives the encoder's media. If that is another node, the state here
	// can still be "running" after an interruption. Trust it only if s names no node, or if media
	// has just arrived.
	isStateReliable := s.Node == "" || time.Since(s.Info.Updated) < time.Second
	if live.State == broadcast.Running.String() && isStateReliable {
		return // the media is flowing, so the list needs no further read
	}
	// addEventStatus corrects live.State, and sets OnBreak and SourceLost. If it fails, a break is
	// shown as an interruption.
	_ = c.addEventStatus(&live, v, &s)
	b.Interrupted, b.OnBreak = live.State == broadcast.Interrupted.String(), live.OnBreak
	b.SourceLost = live.SourceLost
}

// isPartial reports whether only a part of a replay can be played now. It returns false if
// Options.Storage does not know.
func (c *call) isPartial(v *catalog.Video) bool {
	s, ok := c.api.Storage.(interface {
		IsPartial(context.Context, *catalog.Video) bool
	})
	return ok && s.IsPartial(c.Context(), v)
}
