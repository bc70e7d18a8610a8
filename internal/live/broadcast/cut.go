package broadcast

import (
	"context"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// Cut asks for a rollover at a certain segment, however short the recording is.
type Cut struct {
	Segment   uint64 // the next recording starts here or as soon after as possible
	Discarded bool   // the next recording gets no replay, so it needs no keyframe
}

// rolloverPolicy returns when the recording of a session, which has the given length, must roll
// over: end as a replay, and continue in a new recording. A pending Cut takes precedence over the
// stream's policy.
func (a *actor) rolloverPolicy(ctx context.Context, session string, length time.Duration) (RolloverPolicy, error) {
	cut, err := a.lives.Rollovers.PendingCut(ctx, session)
	if err != nil {
		return RolloverPolicy{cut: cut}, err
	}
	if cut != nil {
		return RolloverPolicy{cut: cut}, nil
	}
	if length < minRolloverLength {
		return RolloverPolicy{}, nil
	}
	return a.lives.Rollovers.Policy(ctx, a.id)
}

// splitPoint returns the first complete segment in memory at which the cut can be made. p is the
// progress of the recording. due is false in three cases: there is no such segment, the recording is
// still empty, or the recording is failing.
func (c *Cut) splitPoint(w *live.Window, p Progress) (segment uint64, due bool) {
	candidates := w.Retained()
	var buffered time.Duration
	for _, s := range candidates {
		buffered += s.Duration
	}
	// p.covered() is the duration that the recorder has written or has left out on purpose.
	if p.covered() < buffered+live.TargetDuration {
		// The recording is so short that it may start with the oldest segment in memory. A cut
		// there would leave it empty, so skip that segment.
		candidates = candidates[1:]
	}
	canStart := func(s *media.Segment) bool { return s.Complete && (s.Independent || c.Discarded) }
	for _, s := range candidates {
		if s.Number >= c.Segment && canStart(s) {
			return s.Number, p.covered() > 0 && p.Err == nil
		}
	}
	return 0, false
}
