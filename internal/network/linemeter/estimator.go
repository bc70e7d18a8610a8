package linemeter

import "time"

const (
	// A queue gives a measurement once it has lasted for minBusy. A longer one gives another after
	// each maxBusy.
	minBusy = 180 * time.Millisecond
	maxBusy = time.Second
	// speedMemory is the total duration of the measurements that are averaged.
	speedMemory = 3 * time.Second
	// congestionDelay is how long most viewers must be behind for the line to count as congested.
	congestionDelay = time.Second
	// burstSpan and averageSpan are the periods of the two rates against which the speed is checked.
	burstSpan   = 400 * time.Millisecond
	averageSpan = 2 * time.Second
	// If the line is mostly used for doubtTimeout without a queue, it is faster than measured.
	doubtTimeout = 2 * time.Minute
	// forgetTimeout is how long the speed of an unused line is remembered.
	forgetTimeout = time.Hour
)

// transfer is a number of bytes that were delivered in a time.
type transfer struct {
	bytes    float64
	duration time.Duration
}

func (t transfer) plus(u transfer) transfer {
	return transfer{t.bytes + u.bytes, t.duration + u.duration}
}

// rate is in bit/s.
func (t transfer) rate() float64 {
	if t.duration <= 0 {
		return 0
	}
	return 8 * t.bytes / t.duration.Seconds()
}

// fade scales t down to at most the given duration, and keeps its rate.
func (t transfer) fade(limit time.Duration) transfer {
	if t.duration <= limit {
		return t
	}
	return transfer{t.bytes * limit.Seconds() / t.duration.Seconds(), limit}
}

// estimator derives the line's speed from samples. It does no I/O.
type estimator struct {
	sampledAt   time.Time
	condition   condition
	behindSince time.Time
	usedAt      time.Time
	unconfirmed time.Duration // see doubtTimeout

	average  transfer // fading, of all intervals
	burst    transfer // the latest intervals without a queue
	busy     transfer // the latest intervals with a queue
	measured transfer // fading, of the busy periods
}

func (e *estimator) speed() int64 { return int64(e.measured.rate()) }

func (e *estimator) isCongested(now time.Time) bool {
	return e.condition == behind && now.Sub(e.behindSince) >= congestionDelay
}

// add records the bytes delivered since the previous sample, and the viewers' common condition.
func (e *estimator) add(now time.Time, bytes int64, c condition) {
	interval := transfer{float64(bytes), min(now.Sub(e.sampledAt), averageSpan)}
	previous := e.condition
	e.sampledAt = now
	e.condition = c
	if previous != behind {
		e.behindSince = now
	}

	// Data that is still waiting has waited throughout the interval, so the line was never idle.
	if c >= queued {
		e.busy = e.busy.plus(interval)
		e.burst = transfer{}
	} else if previous < queued {
		e.burst = e.burst.plus(interval)
	}
	if c < queued || e.busy.duration >= maxBusy {
		e.endBusyPeriod(now)
	}
	if e.burst.duration >= burstSpan {
		e.endBurst()
	}
	e.average = e.average.plus(interval).fade(averageSpan)
	e.age(now, interval.duration)
}

func (e *estimator) endBusyPeriod(now time.Time) {
	// A full line carries at least what it carried before. Less means that it has paused, as Wi-Fi
	// does, unless viewers go on receiving too little.
	isPlausible := e.busy.rate() >= 0.9*e.average.rate() || e.isCongested(now)
	if e.busy.duration >= minBusy && isPlausible {
		e.measured = e.measured.plus(e.busy).fade(speedMemory)
		e.unconfirmed = 0
	}
	e.busy = transfer{}
}

// endBurst corrects the speed if the line has carried clearly more without a queue.
func (e *estimator) endBurst() {
	if speed := e.measured.rate(); speed > 0 && e.burst.rate() > 1.2*speed {
		e.measured = e.burst
	}
	e.burst = transfer{}
}

// age keeps a speed that is too low from limiting the audience forever.
func (e *estimator) age(now time.Time, elapsed time.Duration) {
	if now.Sub(e.usedAt) > forgetTimeout {
		e.measured = transfer{}
	}
	speed, used := e.measured.rate(), e.average.rate()
	if used >= speed/10 {
		e.usedAt = now
	}
	if used > 0.7*speed {
		e.unconfirmed += elapsed
	}
	if e.unconfirmed > doubtTimeout {
		e.measured.bytes *= 1.1
		e.unconfirmed = 0
	}
}
