package delivery

import "time"

const (
	firstPause = 30 * time.Second
	lastPause  = 48 * time.Hour
	// patience is how long a host or inbox may fail before it counts as lost. It is then retried
	// daily and its letters are dropped.
	patience = 7 * 24 * time.Hour
	daily    = 24 * time.Hour
	// maxLateness is how overdue an attempt may be for the wait to count towards patience.
	maxLateness = time.Hour
)

// trouble is the failure and backoff state of an inbox or a whole host.
type trouble struct {
	failures    int // consecutive failures; 0 if healthy
	since, next time.Time
	error       string

	// An extra attempt before next leaves failures and next unchanged.
	requested bool      // Retry has asked for one
	tried     time.Time // the latest attempt; zero after a change of leader
	refusing  time.Time // the host has asked for no attempt before this

	lost    bool // failing for longer than patience
	changed bool // not yet committed
}

// fail records a failure and schedules the next attempt with exponential backoff, at least least
// from now. random, from 0 to 1, adds jitter. It reports whether the subject has just become lost.
func (t *trouble) fail(now time.Time, why string, least time.Duration, random float64) (lost bool) {
	t.requested, t.tried, t.refusing = false, now, now.Add(least)
	if t.paused(now) {
		t.next, t.error, t.changed = now.Add(max(t.next.Sub(now), least)), why, true
		return false
	}
	if t.failures == 0 {
		t.since = now
	} else if late := now.Sub(t.next); late > maxLateness && !t.lost {
		t.since = t.since.Add(late) // nothing was tried meanwhile: the node was off, or the clock jumped
	}
	pause := lastPause
	if t.failures < 13 { // a larger shift exceeds lastPause and eventually overflows
		pause = firstPause << t.failures
	}
	t.failures++
	was := t.lost
	if t.lost = now.Sub(t.since) >= patience; t.lost {
		pause = daily
	}
	pause = min(pause+time.Duration(random*float64(pause)/4), lastPause)
	t.next, t.error, t.changed = now.Add(max(pause, least)), why, true
	return t.lost && !was
}

// paused reports whether an attempt at the given time is an extra one.
func (t *trouble) paused(now time.Time) bool { return t.failures > 0 && tooEarly(now, t.next) }

// due returns the time of the next attempt, extra or not. urgent reports that a running stream is
// waiting to be announced.
func (t *trouble) due(urgent bool) time.Time {
	if t.requested {
		return time.Time{}
	}
	soon := t.tried.Add(streamPause)
	if soon.Before(t.refusing) {
		soon = t.refusing
	}
	if urgent && !t.lost && soon.Before(t.next) {
		return soon
	}
	return t.next
}

// tooEarly reports whether an attempt that is due at next must still wait. A time that is further
// away than any pause means that the clock was set back.
func tooEarly(now, next time.Time) bool { return now.Before(next) && next.Sub(now) <= lastPause }

// clear resets t after a success.
func (t *trouble) clear() {
	if t.failures > 0 {
		*t = trouble{changed: true}
	}
}
