package delivery

import "time"

const (
	firstPause = 30 * time.Second
	lastPause  = 48 * time.Hour
	// patience is how long somebody may fail before they count as lost: then they are tried once a day, and letters to them are
	// given up.
	patience = 7 * 24 * time.Hour
	daily    = 24 * time.Hour
	// maxLateness is how overdue an attempt may be for the wait to count towards patience.
	maxLateness = time.Hour
)

// trouble is what is wrong with an inbox, or with a host as a whole; nothing if it has no failures.
type trouble struct {
	failures    int // one after another
	since, next time.Time
	error       string

	lost    bool // it has lasted for longer than patience
	changed bool // the state does not know yet
}

// fail notes one failure more. The next attempt is after at least least; random is from 0 to 1 and spreads the attempts of those
// who began to fail together. It says whether the subject counts as lost from now on.
func (t *trouble) fail(now time.Time, why string, least time.Duration, random float64) (lost bool) {
	if t.failures == 0 {
		t.since = now
	} else if late := now.Sub(t.next); late > maxLateness && !t.lost {
		t.since = t.since.Add(late) // nothing was tried meanwhile: the node was off, or the clock jumped
	}
	pause := lastPause
	if t.failures < 13 { // more would be beyond lastPause, and at last beyond a Duration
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

// tooEarly reports whether an attempt that is due at next must still wait. A time that is further
// away than any pause means that the clock was set back.
func tooEarly(now, next time.Time) bool { return now.Before(next) && next.Sub(now) <= lastPause }

// clear notes that all is well.
func (t *trouble) clear() {
	if t.failures > 0 {
		*t = trouble{changed: true}
	}
}
