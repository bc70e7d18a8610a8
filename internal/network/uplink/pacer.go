package uplink

import (
	"cmp"
	"slices"
	"time"
)

// This file paces the transfers that share a "line", the path to another node, with live media. A
// transfer is a "repair" (media of a running broadcast that the other node lacks) or a "replay" (a
// finished recording). Live media comes first, then repairs, then replays. Rates and paces are in
// bytes per second, and the "gain" is the factor by which the rate grows at each adjustment.

const (
	// maxQueueDelay is how much transfers may delay even the fastest live chunk of an interval.
	// Keyframes and retransmissions delay some chunks, but only a queue delays all of them.
	maxQueueDelay  = 80 * time.Millisecond
	adjustInterval = 400 * time.Millisecond

	minPace   = 8 << 10 // keeps a transfer from timing out
	startPace = 128 << 10
	maxPace   = 1 << 30
	maxGain   = 1.5
	trickle   = 1 << 10 // the smallest write, in bytes

	// localRTT is the round-trip time below which a machine counts as on the local network.
	localRTT = 5 * time.Millisecond
	// startCredit is the number of bytes of repairs that are not paced after a follower connects.
	// Its first viewers wait for the media since the latest keyframes.
	startCredit = 1 << 20
	// repairPause is how long replays keep yielding after a repair, to cover its next request.
	repairPause = 300 * time.Millisecond
)

// pacer gives repairs and replays the rate that live media leaves. Like LEDBAT (RFC 6817), it
// speeds up until a queue forms, but it measures the queue with the live media.
type pacer struct {
	rate, gain float64
	adjustedAt time.Time
	used       float64   // bytes since adjustedAt
	freeAt     time.Time // when the reserved bytes will have been sent
	repairedAt time.Time // the same, for repairs only
	credit     int       // what is left of startCredit
	creditedAt time.Time // when the credit was granted
}

// reserve returns how many of a transfer's next bytes may be written, and after what time.
func (l *line) reserve(class Class, size int, now time.Time) (int, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.pacer
	// Without live media on the line, there is nothing to yield to.
	if !slices.ContainsFunc(l.flows, func(f *Flow) bool { return now.Sub(f.mediaAt) < idleTimeout }) {
		return size, 0
	}
	// A follower that has just connected gets its first repairs unpaced, unless video is withheld.
	if class == Repair && size <= p.credit && now.Sub(p.creditedAt) < idleTimeout && !l.isLimited(now) {
		p.credit -= size
		return size, 0
	}
	// A replay yields to a recent repair, except on a local network.
	yieldsToRepair := class == Replay && l.rtt.least() >= localRTT && now.Sub(p.repairedAt) < repairPause
	// While a probe measures the line or a repair has priority, send only at minPace.
	if now.Before(l.probe.endsAt) || yieldsToRepair {
		return min(size, trickle), time.Second * trickle / minPace
	}
	l.adjustPace(now)
	size, wait := p.take(size, now)
	if class == Repair {
		p.repairedAt = p.freeAt
	}
	return size, wait
}

// take reserves up to size bytes at the current rate, but no more than one slot's worth, or trickle
// bytes if that is more. It returns their number, and how long to wait before sending them.
func (p *pacer) take(size int, now time.Time) (int, time.Duration) {
	const slot = 20 * time.Millisecond
	size = min(size, max(trickle, int(p.rate*slot.Seconds())))
	// A negative wait lets a sender that woke up late make up for at most one slot.
	wait := max(p.freeAt.Sub(now), -slot)
	p.freeAt = now.Add(wait + time.Duration(float64(size)/p.rate*float64(time.Second)))
	p.used += float64(size)
	return size, wait
}

// speedUp raises the rate. The longer there has been no queue, the faster it grows.
func (p *pacer) speedUp(gainLimit float64) {
	p.gain = min(p.gain+0.03, gainLimit)
	p.rate = p.rate*p.gain + minPace/2
}

// adjustPace sets the pacer's rate, at most once per adjustInterval. It starts afresh after an idle
// period, slows down if live media is being delayed, and speeds up if transfers use more than half
// of the rate.
func (l *line) adjustPace(now time.Time) {
	p := &l.pacer
	elapsed := now.Sub(p.adjustedAt)
	if elapsed < adjustInterval {
		return
	}
	// delay is how long live media waits in queues on the worst flow. A flow's leastLag is the
	// shortest time from a chunk's arrival on this node to its acknowledgement.
	var delay time.Duration
	for _, f := range l.flows {
		// A flow without an acknowledgement since the last adjustment is judged by its backlog, the
		// age of its oldest unacknowledged media.
		delay = max(delay, cmp.Or(f.leastLag, f.backlog(now))-l.rtt.least())
		f.leastLag = 0
	}
	usedRate := p.used / elapsed.Seconds()
	switch {
	case l.rtt.since.IsZero(): // nothing has been acknowledged yet
		p.rate = startPace
		return
	case l.rtt.least() < localRTT && elapsed > idleTimeout:
		// The first transfer after a pause starts at full speed on a local network, and at
		// startPace (the next case) elsewhere.
		p.rate, p.gain = maxPace, maxGain
	case elapsed > idleTimeout:
		p.rate, p.gain = startPace, maxGain
	// The next two cases slow down from the rate in use, which may be far below p.rate. A use below
	// startPace counts as startPace.
	case delay > behindLag: // live media is falling behind
		p.rate, p.gain = 0.5*min(p.rate, max(usedRate, startPace)), 1
	case delay > maxQueueDelay:
		p.rate, p.gain = 0.8*min(p.rate, max(usedRate, startPace)), 1
	case usedRate > p.rate/2:
		p.speedUp(maxGain)
	}
	p.rate, p.used, p.adjustedAt = max(minPace, min(p.rate, maxPace)), 0, now
}
