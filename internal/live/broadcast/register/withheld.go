package register

import (
	"context"
	"fmt"

	"shoal/internal/live/broadcast"
)

// withholdReplay causes a session's replay to be created private if r.Talks or r.Shows requires that.
// After an error, the caller must repeat the call before it ends the session. partial is true if
// another node may have recorded more of the session than this one.
func (r *Register) withholdReplay(ctx context.Context, session string, recorded broadcast.Recorded, partial bool) error {
	withheld, err := r.withheld(ctx, session, recorded, partial)
	if withheld && err == nil {
		err = r.catalog.WithholdReplay(ctx, session)
	}
	if err != nil {
		return fmt.Errorf("withhold replay: %w", err)
	}
	return nil
}

// withheld reports whether a session's replay must be private. Talks decides for a session that has
// a talk. Otherwise Shows decides, and is also notified that the session is about to end.
func (r *Register) withheld(ctx context.Context, session string, recorded broadcast.Recorded, partial bool) (bool, error) {
	talk, err := r.talk(ctx, session)
	switch {
	case talk != nil:
		return r.Talks.Withheld(ctx, talk, r.talkRecording(session, recorded.Duration, partial))
	case err != nil:
		return false, err
	case r.Shows == nil:
		return false, nil
	}
	return r.Shows.Finish(ctx, session, recorded)
}
