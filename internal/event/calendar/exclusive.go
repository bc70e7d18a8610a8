package calendar

import (
	"context"
	"time"

	"shoal/internal/api"
	"shoal/internal/media"
)

// turnTimeout is how long Go live and End stream wait for another change, which may lack quorum.
const turnTimeout = time.Second

// exclusive makes a handler wait for this node's other changes to the calendar. Each one writes the
// whole calendar, so a Skip could otherwise undo an End stream that is still being written.
func exclusive[In, Out any](s *Service, change func(*api.Call, *api.None, *In) (Out, error)) func(*api.Call, *api.None, *In) (Out, error) {
	return func(c *api.Call, query *api.None, in *In) (reply Out, err error) {
		release, err := s.changing.Acquire(c.Context(), c.Video.LiveID())
		if err != nil {
			return reply, err
		}
		defer release()
		return change(c, query, in)
	}
}

// awaitTurn is like exclusive, for a change that must proceed after turnTimeout.
func (s *Service) awaitTurn(ctx context.Context, id media.LiveID) (release func()) {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	release, err := s.changing.Acquire(ctx, id)
	if err != nil {
		return func() {}
	}
	return release
}
