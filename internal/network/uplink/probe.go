package uplink

import (
	"slices"
	"time"
)

const (
	// A probe pads the live media to at most probeGain times the known capacity. It gives congestion
	// control time to speed up before the measurement starts. If the capacity has grown by more
	// than probeNoise, the next probe follows at once.
	probeGain     = 2.5
	probeNoise    = 1.2
	probeDuration = time.Second + measureSpan
	maxPadding    = 256 << 10 // bytes in one write

	// The interval between probes doubles whenever resumed video has to be withheld again within
	// maxProbeInterval.
	minProbeInterval = 6 * time.Second
	maxProbeInterval = 48 * time.Second
)

// probe finds out whether video that was withheld from a slow line (the path to another node) fits
// again. For a few seconds, the senders add filler bytes ("padding") to the live media, and the
// rate that gets acknowledged is the line's new capacity. Simply resuming the video would interrupt
// the viewers at every failed attempt. Rates are in bytes per second.
type probe struct {
	dueAt     time.Time
	interval  time.Duration
	resumedAt time.Time // when a probe last added a quality

	endsAt   time.Time // zero unless a probe is running
	rate     float64
	owed     float64 // bytes still needed to reach the rate, as of paddedAt; Flow.Sent subtracts from it
	paddedAt time.Time
}

// postpone is called when video is withheld. It ends any running probe, and schedules the next. If
// a probe had resumed video only recently, that was premature, so the interval doubles. Otherwise
// the next probe comes soon.
func (p *probe) postpone(now time.Time) {
	p.interval = min(2*p.interval, maxProbeInterval)
	p.dueAt, p.endsAt = now.Add(p.interval), time.Time{}
	if now.Sub(p.resumedAt) > maxProbeInterval { // the shortage may have been brief
		p.dueAt, p.interval = now.Add(measureSpan), minProbeInterval
	}
}

// Padding returns the number of meaningless bytes that the sender should write now, followed by a
// call to Sent. It is 0 unless the flow's video is withheld. Padding also starts and finishes the
// line's probes when they are due.
func (f *Flow) Padding() int {
	l, p := f.line, &f.line.probe
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.ContainsFunc(f.qualities, isWithheld) {
		return 0
	}
	now := time.Now()
	// behindLag is how late media may be, beyond the round trip, before the flow counts as behind.
	onTime := f.backlog(now) < l.rtt.least()+behindLag
	wasProbing := !p.endsAt.IsZero()
	switch {
	case !wasProbing && now.After(p.dueAt) && onTime && l.isLimited(now):
		l.startProbe(now)
	case wasProbing && now.After(p.endsAt):
		l.finishProbe(now)
	}
	if p.endsAt.IsZero() {
		return 0 // no probe is running
	}
	// Add the bytes that the probe's rate has called for since the last call, up to behindLag's
	// worth.
	p.owed, p.paddedAt = min(p.owed+p.rate*now.Sub(p.paddedAt).Seconds(), p.rate*behindLag.Seconds()), now
	// Limit the bytes in flight to what the line delivers within a round trip plus behindLag. The
	// padding then cannot make the live media fall behind, even if the line has not improved.
	room := max(l.capacity, l.rate(time.Second, now)) * (l.rtt.least() + behindLag).Seconds()
	for _, other := range l.flows {
		inFlight := other.sent - min(other.sent, other.acked) // an acknowledgement may precede Sent
		room -= float64(inFlight)
	}
	return int(max(0, min(p.owed, room, maxPadding)))
}

// startProbe starts padding the line to probeGain times its known capacity, but to no more than all
// qualities need, with a margin for measurement noise.
func (l *line) startProbe(now time.Time) {
	p := &l.probe
	needed := (l.audioRate(now) + totalCost(l.videos(now))) / usableShare // the capacity for all qualities
	p.rate, p.owed, p.paddedAt = min(probeGain*l.capacity, probeNoise*needed), 0, now
	p.endsAt = now.Add(probeDuration + l.rtt.least())
}

// finishProbe updates the capacity, and resumes the qualities that fit in it.
func (l *line) finishProbe(now time.Time) {
	p := &l.probe
	measured := max(minCapacity, min(l.rate(measureSpan, now), p.rate))
	improved := measured > probeNoise*l.capacity
	l.capacity, p.endsAt, p.dueAt = measured, time.Time{}, now.Add(p.interval)
	chosen, sending := l.choose(l.capacity, now), l.sending(now)
	// Change the selection only if more video fits than is being sent, or if all of it fits.
	if totalCost(chosen) > totalCost(sending) || len(chosen) == len(l.videos(now)) {
		l.sendOnly(chosen, now)
		p.resumedAt = now
	}
	if improved && l.isLimited(now) {
		l.startProbe(now)
	}
}
