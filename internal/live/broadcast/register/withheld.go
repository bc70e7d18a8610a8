package register

import (
	"context"
	"fmt"
	"time"

	"shoal/internal/live/broadcast"
)

// ending describes a session that is about to end.
type ending struct {
	session   string
	at        time.Time // cluster time
	recorded  broadcast.Recorded
	isPartial bool // another node may have recorded more of the session than this one
}

// withholdReplay causes a session's replay to be created private if r.Talks or r.Shows requires that.
// After an error, the caller must repeat the call before it ends the session.
func (r *Register) withholdReplay(ctx context.Context, e ending) error {
	withheld, err := r.withheld(ctx, e)
	if withheld && err == nil {
		err = r.catalog.WithholdReplay(ctx, e.session)
	}
	if err != nil {
		return fmt.Errorf("withhold replay: %w", err)
	}
	return nil
}

// withheld reports whether a session's replay must be private. Talks decides for a session that has
// a talk. Otherwise Shows decides, and is also notified that the session is about to end.
func (r *Register) withheld(ctx context.Context, e ending) (bool, error) {
	talk, err := r.talk(ctx, e.session)
	switch {
	case err != nil:
		return false, err
	case talk != nil:
		recording, err := r.talkRecording(ctx, e)
		if err != nil {
			return false, err
		}
		return r.Talks.Withheld(ctx, talk, recording)
	case r.Shows == nil:
		return false, nil
	}
	return r.Shows.Finish(ctx, e.session, e.recorded)
}
