package register

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// withholdReplay causes a session's replay to be created private if Talks or Shows requires that.
// After an error, the session must not end until the call has been repeated.
func (r *Register) withholdReplay(ctx context.Context, session string, recorded broadcast.Recorded) error {
	withheld, err := r.withheld(ctx, session, recorded)
	if withheld && err == nil {
		err = r.catalog.WithholdReplay(ctx, session)
	}
	if err != nil {
		return fmt.Errorf("withhold replay: %w", err)
	}
	return nil
}

func (r *Register) withheld(ctx context.Context, session string, recorded broadcast.Recorded) (bool, error) {
	switch talk, err := r.talk(ctx, session); {
	case talk != nil:
		if s, err := r.catalog.Session(ctx, session); err != nil {
			return true, err
		} else if r.Held(media.LiveID(s.Video)) {
			return true, r.Talks.Hold(ctx, session)
		}
		return r.Talks.Withheld(ctx, talk, recorded.Duration)
	case err != nil || r.Shows == nil:
		return false, err
	}
	return r.Shows.Finish(ctx, session, recorded)
}

// talksConflict is the part of ReplayConflicts that concerns unrecorded talks.
func (r *Register) talksConflict(ctx context.Context, l *broadcast.Live, session string) (bool, error) {
	stream, err := r.catalog.Video(ctx, string(l.ID))
	if r.Talks == nil || errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	p, err := r.program(ctx, stream.ID)
	if session == "" { // a new session is assigned to the current talk
		return p.InUnrecordedTalk() != l.InUnrecordedTalk, err
	}
	// Neither holds nor marks follow media into another session.
	return l.InUnrecordedTalk || r.Held(l.ID) || slices.ContainsFunc(p.Talks, func(t talks.Talk) bool { return t.DoNotRecord }), err
}

func (r *Register) program(ctx context.Context, stream int64) (talks.Program, error) {
	if r.Talks == nil {
		return talks.Program{}, nil
	}
	return r.Talks.Get(ctx, stream)
}
