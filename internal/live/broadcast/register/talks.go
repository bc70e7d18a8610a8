package register

import (
	"context"

	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
)

var _ broadcast.Cuts = (*Rollovers)(nil)

// PendingCut implements broadcast.Cuts.
func (r *Rollovers) PendingCut(ctx context.Context, session string) (*broadcast.Cut, error) {
	if r.Register.Talks == nil {
		return nil, nil
	}
	cut, err := r.Register.Talks.PendingCut(ctx, session)
	return (*broadcast.Cut)(cut), err
}

// talk returns a session's talk, or nil if its stream has no program.
func (r *Register) talk(ctx context.Context, session string) (*talks.Session, error) {
	if r.Talks == nil {
		return nil, nil
	}
	return r.Talks.Session(ctx, session)
}
