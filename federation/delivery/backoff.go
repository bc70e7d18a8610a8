package delivery

import "time"

const (
	minBackoff = 30 * time.Second
	maxBackoff = 48 * time.Hour
	// lostAfter is how long a host or inbox may fail before it counts as lost. It is then retried
	// daily, and the activities that are queued for it alone (see Delivery.Post) are dropped.
	lostAfter         = 7 * 24 * time.Hour
	lostRetryInterval = 24 * time.Hour
	// maxLateness is how long an attempt may be overdue in normal operation. A longer delay means
	// that the node was off or that the clock jumped, so it does not count towards lostAfter.
	maxLateness = time.Hour
)

// failureState is the failure and backoff state of an inbox or a whole host.
type failureState struct {
	failures             int       // consecutive failures; 0 if healthy
	failingSince, nextAt time.Time // time of the first failure, and of the next scheduled attempt
	error                string    // reason for the last failure

	// The next three fields control extra attempts. An extra attempt happens before the scheduled
	// attempt, either on request or to announce a running stream. If it fails, it does not increase
	// the failure count or lengthen the backoff.
	retryRequested bool      // Retry has requested an extra attempt
	lastAttempt    time.Time // the latest attempt; zero after a change of leader
	retryAfter     time.Time // the host has asked for no attempt before this

	lost  bool // failing for longer than lostAfter
	dirty bool // changed since it was last stored in the replicated state
}

// recordFailure records a failure and schedules the next attempt with exponential backoff. The next
// attempt is at least minDelay from now, for example because the host has asked for that pause. The
// jitter argument is a random number from 0 to 1. recordFailure reports whether the host or inbox
// has just become lost.
func (f *failureState) recordFailure(now time.Time, reason string, minDelay time.Duration, jitter float64) (becameLost bool) {
	f.retryRequested, f.lastAttempt, f.retryAfter = false, now, now.Add(minDelay)
	if f.isExtraAttempt(now) {
		// Keep the scheduled attempt, unless minDelay requires a later one.
		f.nextAt, f.error, f.dirty = now.Add(max(f.nextAt.Sub(now), minDelay)), reason, true
		return false
	}
	if f.failures == 0 {
		f.failingSince = now
	} else if lateness := now.Sub(f.nextAt); lateness > maxLateness && !f.lost {
		// Nothing was tried while the attempt was overdue, so that time must not count towards
		// lostAfter. Moving the start of the failure forward excludes it.
		f.failingSince = f.failingSince.Add(lateness)
	}
	backoff := maxBackoff
	if f.failures < 13 { // a larger shift exceeds maxBackoff and eventually overflows
		backoff = minBackoff << f.failures
	}
	f.failures++
	wasLost := f.lost
	f.lost = now.Sub(f.failingSince) >= lostAfter
	if f.lost {
		backoff = lostRetryInterval
	}
	backoff = min(backoff+time.Duration(jitter*float64(backoff)/4), maxBackoff) // jitter adds up to 25%
	f.nextAt, f.error, f.dirty = now.Add(max(backoff, minDelay)), reason, true
	return f.lost && !wasLost
}

// isExtraAttempt reports whether an attempt at the given time would precede the scheduled attempt.
func (f *failureState) isExtraAttempt(now time.Time) bool {
	return f.failures > 0 && tooEarly(now, f.nextAt)
}

// nextAttempt returns the time of the next attempt, whether that is the scheduled attempt or an
// extra attempt. The urgent argument is true if a running stream is waiting to be announced.
func (f *failureState) nextAttempt(urgent bool) time.Time {
	if f.retryRequested {
		return time.Time{} // in the past, so the attempt is due at once
	}
	// An urgent extra attempt comes maxStreamBackoff after the last attempt, but not before the
	// time that the host has asked for.
	urgentAt := f.lastAttempt.Add(maxStreamBackoff)
	if urgentAt.Before(f.retryAfter) {
		urgentAt = f.retryAfter
	}
	if urgent && !f.lost && urgentAt.Before(f.nextAt) {
		return urgentAt
	}
	return f.nextAt
}

// tooEarly reports whether an attempt scheduled for dueAt must still wait. If dueAt is more than
// maxBackoff in the future, the clock was set back, and the attempt does not wait.
func tooEarly(now, dueAt time.Time) bool { return now.Before(dueAt) && dueAt.Sub(now) <= maxBackoff }

// clear resets the failure state after a success.
func (f *failureState) clear() {
	if f.failures > 0 {
		*f = failureState{dirty: true}
	}
}
