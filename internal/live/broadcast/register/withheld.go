package register

import (
	"context"
	"fmt"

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
