package mixer

import "time"

const (
	// maxJitter is how much later than its timestamp predicts media may arrive and be on time.
	maxJitter = 250 * time.Millisecond
	// settleTime is how long a new run must keep the pace of real time before it is placed. Until
	// then, it may be delivering a backlog, which is more than maxCatchUp faster.
	settleTime = time.Second
	maxCatchUp = 100 * time.Millisecond
	// A clock follows its source's drift by at most maxSlew per measurePeriod, which is 1%.
	measurePeriod = 2 * time.Second
	maxSlew       = 20 * time.Millisecond
	// maxLateness is how far a source that is too slow may fall behind its timestamps.
	maxLateness = time.Minute
)

// clock converts a run's media times to wall-clock times on this node.
//
// Networks and pauses only delay media, so the earliest arrivals show where the run lies. Media that
// arrives late keeps the place that its timestamp gives it. The exception is a source that has left
// a pause out of its timestamps, which shows as a lateness that never shrinks.
type clock struct {
	// patience is how long a lateness must stay constant to count as such a pause.
	patience time.Duration

	zero      time.Time     // when media time 0 would have arrived
	confirmed time.Duration // the end of the latest media that was on time; 0 until the clock has settled

	// The media before the latest pause keeps its zero.
	pauseAt         time.Duration
	zeroBeforePause time.Time

	settling, period, lateness measurement
}

// measurement is an estimate of a clock's zero, and the time since when it has applied.
type measurement struct{ zero, since time.Time }

func (c *clock) isSettled() bool { return c.confirmed > 0 }

// zeroAt returns the zero that applies to a media time.
func (c *clock) zeroAt(t time.Duration) time.Time {
	if t < c.pauseAt {
		return earlier(c.zeroBeforePause, c.zero)
	}
	return c.zero
}

func (c *clock) timeOf(t time.Duration) time.Time { return c.zeroAt(t).Add(t) }

// observe notes that the media up to end has just arrived.
func (c *clock) observe(end time.Duration, now time.Time) {
	m := measurement{zero: now.Add(-end), since: now}
	if c.zero.IsZero() {
		c.zero, c.settling, c.period = m.zero, m, m
		return
	}
	if now.Sub(c.period.since) >= measurePeriod {
		c.endPeriod(now)
		c.period = m
	}
	c.zero, c.period.zero = earlier(c.zero, m.zero), earlier(c.period.zero, m.zero)
	if c.settling.zero.Sub(m.zero) > maxCatchUp {
		c.settling = m
	}
	isSteady := c.isSettled() || now.Sub(c.settling.since) >= settleTime
	if isSteady && m.zero.Sub(c.zero) <= maxJitter {
		c.confirmed, c.lateness = end, measurement{}
	}
}

// endPeriod corrects the clock by the period's earliest arrival.
func (c *clock) endPeriod(now time.Time) {
	late := c.period.zero.Sub(c.zero)
	if late <= maxJitter {
		c.zero = c.zero.Add(min(late, maxSlew))
		return
	}
	if c.period.zero.Sub(c.lateness.zero).Abs() > maxJitter {
		c.lateness = measurement{zero: c.period.zero, since: c.period.since}
	}
	if now.Sub(c.lateness.since) >= c.patience || late > maxLateness {
		c.pauseAt, c.zeroBeforePause, c.zero = c.confirmed, c.zero, c.period.zero
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
