package broadcast

import (
	"context"
	"time"

	"shoal/internal/media"
)

// absencePollInterval is how often a broadcast without an encoder rereads its break timeout, so
// that a change applies to a break in progress.
const absencePollInterval = 5 * time.Second

// resumeTimeout is the minimum time that an encoder is given to resume publishing after a pause.
const resumeTimeout = keyframeWait + goLiveRetryDelay + 2*absencePollInterval

// IsPaused reports whether a stream has an open broadcast on any node and the stream's owner has
// paused it.
func (l *Lives) IsPaused(id media.LiveID) bool {
	s, _ := l.Get(id)
	return s.State.IsOpen() && l.isPaused(id, s.Session)
}

func (l *Lives) isPaused(id media.LiveID, session string) bool {
	return session != "" && l.PausedBroadcast(l.workCtx, id) == session
}

// isPaused reports whether the owner has paused the actor's broadcast. The caller must not hold a.mu.
func (a *actor) isPaused() bool { return a.lives.isPaused(a.id, a.currentBroadcast()) }

// breakTimeout calls Options.BreakTimeout, if it is set.
func (l *Lives) breakTimeout(id media.LiveID) (time.Duration, error) {
	if l.BreakTimeout == nil {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(l.workCtx, statusTimeout)
	defer cancel()
	return l.BreakTimeout(ctx, id)
}

// extendBreak is called when a broadcast is due to end for lack of an encoder. A break is such a
// period without an encoder. A pause is a break that the stream's owner has started, and has no time
// limit of its own. extendBreak reports whether the break may continue, and if so sets the timer
// again.
func (a *actor) extendBreak(reason EndReason) bool {
	if reason != ReasonLost && reason != ReasonCleanStop {
		return false
	}
	timeout, err := a.lives.breakTimeout(a.id)
	isPaused := a.isPaused()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state != Interrupted || a.stopped || a.takenOver {
		return false
	}
	if isPaused {
		a.pausedAt = time.Now()
	}
	// wasPaused is true if the broadcast has been paused at any time since the encoder left.
	wasPaused := !a.pausedAt.Before(a.stateChangedAt)
	// A stream has no Init until its first media arrives.
	if !wasPaused && a.hadNoMedia && a.stream != nil && a.stream.Info().Init == nil {
		return false // nothing was broadcast, so this does not count as a break
	}
	remaining := timeout - time.Since(a.stateChangedAt)
	// If the broadcast was paused after the encoder left, count from the end of the pause instead.
	if wasPaused {
		remaining = max(timeout, resumeTimeout) - time.Since(a.pausedAt)
	}
	if err != nil {
		// The timeout could not be read. Check again later, because ending a broadcast cannot be
		// undone.
		remaining = absencePollInterval
	}
	if limit := a.settings.Limits.Duration; limit > 0 {
		remaining = min(remaining, time.Until(a.startedAt.Add(limit)))
	}
	if remaining <= 0 {
		return false
	}
	a.scheduleEnd(min(remaining, absencePollInterval), reason)
	return true
}
