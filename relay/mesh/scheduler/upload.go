package scheduler

import (
	"time"

	"shoal/relay/mesh/wire"
)

// This file decides how many slots a peer offers. A slot is room for one child in one of the trees
// that distribute the stream. A transfer is one part sent to one child. If too many transfers are
// acknowledged late, the peer "cuts" its slots. After a delay it "probes", by offering more slots
// again. A peer is either a viewer or a relay, which is a volunteer's server with a fast uplink. A
// Pull is a neighbor's request for a missing part.

const (
	initialSlots = wire.Trees
	ackTimeout   = 400 * time.Millisecond // a slower transfer counts as late
	minSamples   = 6
	safetySlots  = 2 // after a cut, a viewer soon returns to this many slots below the failure
	maxPulls     = 6 // Pulls served per report interval
	// relayPatience is how many consecutive late report intervals a relay ignores, unless it has
	// recently reduced its slots. A relay is slow to give up children, because each child that it
	// drops costs the node a copy of the stream.
	relayPatience = 2

	// initialAudioSlots need about 0.5 Mbit/s.
	initialAudioSlots = 3 * wire.Trees

	// After the slot count shrinks, it cannot approach its old value until the probe delay has
	// passed. The delay doubles on each failure. A relay halves it on each success.
	minProbeDelay = 8 * time.Second
	maxProbeDelay = time.Minute
)

// upload measures how many children the uplink can serve, from the time that parts take to be
// acknowledged. The number grows while transfers are prompt and shrinks when they queue.
type upload struct {
	allowed         bool
	slots, maxSlots int // the slots to offer, and their maximum; see wire.MaxSlots
	// samples counts the transfers since the last adjustment, and lateSamples the late ones.
	samples, lateSamples int
	lateIntervals        int           // consecutive report intervals with too many late transfers
	failedSlots          int           // the slots in use at a viewer's last cut; 0 for a relay
	wasJustCut           bool          // a viewer's slots were cut at the last report
	isRelay              bool          // the peer is a relay; see Scheduler.LimitSlots
	pulls                int           // Pulls received in this report interval
	probeAt              time.Duration // slots may not grow before this time
	probeDelay           time.Duration // from a cut until probeAt; 0 if there was no recent cut
}

// ackTimeout returns how long a transfer may take before it counts as late. A relay gets twice the
// time, so that one lost packet on a phone's link does not look like a full uplink. It can afford
// that because it gets parts straight from the node, long before its children stop waiting for
// them.
func (u *upload) ackTimeout() time.Duration {
	if u.isRelay {
		return 2 * ackTimeout
	}
	return ackTimeout
}

// sample counts a transfer that was acknowledged or has timed out. It returns false if the part was
// never sent or the transfer was already counted.
func (u *upload) sample(now time.Duration, t *transfer) bool {
	if !t.sent || t.sampled {
		return false
	}
	t.sampled = true
	u.samples++
	if now-t.sentAt > u.ackTimeout() {
		u.lateSamples++
	}
	return true
}

// admitPull counts a neighbor's Pull, and reports whether it may be served.
func (u *upload) admitPull() bool {
	u.pulls++
	// A relay has far more slots and neighbors than a viewer, so its limit grows with maxSlots. No peer
	// serves more Pulls than the slots that it offers.
	limit := min(u.slots, max(maxPulls, u.maxSlots/2))
	return u.allowed && u.pulls <= limit
}

// adjust ends a report interval and returns the slots to offer, given the number in use.
func (u *upload) adjust(now time.Duration, usedSlots int) int {
	u.pulls = 0
	if !u.allowed {
		return 0
	}
	if u.wasJustCut {
		// These transfers were queued before the last cut, and must not cause another.
		u.samples, u.lateSamples, u.wasJustCut = 0, 0, false
	}
	// With enough samples, shrink if more than 2/5 of the transfers were late, and grow if at most
	// 1/6 were late.
	if u.samples >= minSamples || u.lateSamples >= minSamples/2 {
		if u.lateSamples*5 > u.samples*2 {
			u.shrink(now, usedSlots)
		} else if u.lateSamples*6 <= u.samples {
			u.grow(now, usedSlots)
		}
		if u.lateSamples*5 <= u.samples*2 {
			u.lateIntervals = 0
		}
		u.samples, u.lateSamples = 0, 0
	}
	if now >= u.probeAt {
		// Offer at least one slot again. Without a child, there would be no transfers to measure.
		u.slots = max(u.slots, min(1, u.maxSlots))
	}
	return u.slots
}

// grow offers more slots after a prompt report interval.
func (u *upload) grow(now time.Duration, usedSlots int) {
	step := max(2, u.maxSlots/6) // 2 for a viewer, and more for a relay with many slots
	wanted := min(usedSlots+step, u.maxSlots)
	switch {
	case u.failedSlots == 0: // a relay, or a viewer whose slots have never been cut
		if now >= u.probeAt {
			u.slots = max(u.slots, wanted)
			u.probeDelay /= 2
		}
	case now >= u.probeAt && usedSlots >= u.slots:
		// A viewer's overload delays its whole subtree, so it probes its limit slowly.
		u.slots = min(u.slots+1, u.maxSlots)
		u.probeAt = now + minProbeDelay
	default:
		// Between probes, stay safely below the number of slots at which transfers were late.
		u.slots = max(u.slots, min(wanted, u.failedSlots-safetySlots))
	}
}

// shrink gives up a third of the slots in use after a report interval with too many late transfers,
// and doubles the delay until the next probe. A relay that has not been cut recently ignores the
// first relayPatience such intervals.
func (u *upload) shrink(now time.Duration, usedSlots int) {
	u.lateIntervals++
	wasCutRecently := u.probeDelay != 0
	if u.isRelay && !wasCutRecently && u.lateIntervals <= relayPatience {
		return
	}
	if !u.isRelay || now >= u.probeAt { // a relay's further cuts before probeAt do not double the delay
		u.probeDelay = min(max(2*u.probeDelay, minProbeDelay), maxProbeDelay)
	}
	u.slots, u.probeAt = min(u.slots, usedSlots)*2/3, now+u.probeDelay
	if !u.isRelay {
		u.wasJustCut = true
		u.failedSlots = usedSlots
	}
}
