package linemeter

import (
	"net/netip"
	"time"
)

// This file judges each viewer's playback from TCP statistics, as evidence of whether the "line",
// the node's Internet connection, is full.
//
// Data is "backlogged" while it waits to be delivered; summary.backlogged is the fraction of the
// samples in which it was, from 0 to 1. A viewer who "plays well" for some seconds gets a usual
// rate and becomes a "witness". If a witness later falls behind and receives less than that rate,
// it "starves", which points to the line. A witness is "dismissed" if its own link seems to be at
// fault. The "mesh" is the group of viewers who pass media to each other peer to peer.

const (
	// minMediaRate is the bit rate below which a client is not watching or listening.
	minMediaRate = 24_000
	// recentSpan is the period over which a viewer's current state is judged.
	recentSpan = 2 * time.Second

	// A viewer plays well if its data was backlogged for at most maxWellBacklog of wellSpan. That
	// span includes two keyframes. It does not include startSpan, in which the player fills its buffer.
	wellSpan       = 4 * time.Second
	startSpan      = time.Second
	maxWellBacklog = 0.75
	// usualRateMemory is the time over which the usual rate is averaged.
	usualRateMemory = 15 * time.Second

	// A viewer is behind if its data was backlogged for at least minBehindBacklog of the time.
	minBehindBacklog = 0.8
	// minQueueDelay is the growth of the round trip that indicates a queue in some router.
	minQueueDelay = 20 * time.Millisecond
	// minLag is the delay from which a player's buffer is in danger.
	minLag = 250 * time.Millisecond
	// A link that delivers nothing for maxStall has paused, which says nothing about any speed.
	maxStall = 700 * time.Millisecond
	// A witness is a viewer who has played well before, so that its trouble is evidence about the
	// line. Its own link is blamed instead if it starves for maxStarvation while the line is not
	// full, or fails to catch up within maxCatchUp.
	maxCatchUp    = 30 * time.Second
	maxStarvation = 8 * time.Second
	// A client that is silent for leaveTimeout has left. That outlasts the pause between two segments.
	leaveTimeout = 10 * time.Second
)

// viewer is the media traffic to one network, whose connections may share a slow link of their own.
type viewer struct {
	key       netip.AddrPort // see viewerOf
	history   history
	allowance allowance
	arrivedAt time.Time // when its media began; zero while there is none
	activeAt  time.Time // when it last had media

	// These describe the latest sample.
	sockets      []*socket
	mediaSockets int     // how many of them are carrying media
	isSharing    bool    // it has a connection for the mesh
	hasOwnCopy   bool    // a connection outside the mesh carries media, or has a backlog
	sharedRate   float64 // the part of its rate that is for the mesh, averaged over recentSpan
	recent       summary // over recentSpan

	// usualRate is the bit rate at which the viewer has played well, and which its own link therefore
	// carries. It is 0 if there is none.
	usualRate  float64
	usualDelay time.Duration // the queue delay that goes with it; a mobile link always has some
	playsWell  bool
	hasPlayed  bool      // well, at any time since it arrived
	unsteadyAt time.Time // when it arrived, or last had a lasting backlog

	lag           time.Duration // how far the viewer has fallen behind its usual rate
	starvedFor    time.Duration
	catchingUpFor time.Duration

	isFavored   bool // see Meter.Favor
	isThrottled bool
}

// beginSample clears what describes the latest sample. Here and below, t.index(0) is the position of
// that sample in a history, and t.durations has the time that each sample covers.
func (v *viewer) beginSample(t *timeline) {
	v.history[t.index(0)] = observation{}
	v.sockets = v.sockets[:0]
	v.mediaSockets = 0
	v.isSharing = false
	v.hasOwnCopy = false
	// sharedRate is a moving average. Let it decay here, before add includes the new bytes.
	v.sharedRate *= 1 - min(1, t.durations[t.index(0)].Seconds()/recentSpan.Seconds())
}

// add includes one of the viewer's connections in the current sample.
func (v *viewer) add(t *timeline, s *socket, o observation) {
	v.sockets = append(v.sockets, s)
	if s.purpose == Bulk { // a page or a download, not media
		return
	}
	isBusy := s.isBusy(t.now)
	if isBusy {
		v.mediaSockets++
	}
	if s.purpose == Shared { // media for the mesh
		v.isSharing = true
		v.sharedRate += bitRate(o.bytes, recentSpan)
	} else if isBusy {
		v.hasOwnCopy = true
	}
	sum := &v.history[t.index(0)]
	sum.bytes += o.bytes
	sum.backlogged = sum.backlogged || o.backlogged
	if o.bytes > 0 { // the round trip of a silent connection is out of date
		sum.queueDelay = max(sum.queueDelay, o.queueDelay)
	}
}

// isWatching reports whether the viewer receives media, or waits for some.
func (v *viewer) isWatching() bool {
	return v.recent.rate >= minMediaRate || v.isBehind() && v.recent.rate > 0
}

// isWitness reports whether the viewer has played well, so that a change can be evidence.
func (v *viewer) isWitness() bool { return v.usualRate > 0 && !v.isThrottled }

func (v *viewer) isBehind() bool { return v.recent.backlogged >= minBehindBacklog }

// isUndisturbed reports whether the viewer's data meets no lasting queue.
func (v *viewer) isUndisturbed() bool { return v.recent.backlogged < 0.5 && !v.isDelayed(v.recent) }

// isDelayed reports whether all data in a period has passed a queue that is not usual for the viewer.
func (v *viewer) isDelayed(s summary) bool { return s.leastDelay >= v.usualDelay+minQueueDelay }

// isStarved reports whether a witness is falling behind, and receives less than its usual rate. The
// viewer's own link has carried that rate before, so it is unlikely to be the cause. A link that
// has stalled completely for maxStall does not count, because a pause says nothing about any speed.
func (v *viewer) isStarved() bool {
	if !v.isWitness() || !v.isBehind() || v.recent.longestStall >= maxStall {
		return false
	}
	return v.recent.rate < v.usualRate && v.lag >= minLag
}

// isCatchingUp reports whether a witness has yet to receive media that is overdue.
func (v *viewer) isCatchingUp() bool {
	return v.isWitness() && (v.isBehind() && v.lag >= minLag || v.recent.backlogged == 1)
}

// update judges the viewer after a sample.
func (v *viewer) update(t *timeline) {
	v.recent = t.latest(recentSpan).summarize(&v.history)
	switch {
	case v.isWatching() && v.arrivedAt.IsZero():
		v.arrivedAt = t.now
		v.unsteadyAt = t.now
		v.activeAt = t.now
	case v.isWatching(), v.isBehind():
		v.activeAt = t.now
	case v.hasLeft(t.now):
		v.arrivedAt = time.Time{}
		v.hasPlayed = false
		v.dismiss()
	}
	v.updateUsualRate(t)
	v.updateLag(t)
}

func (v *viewer) hasLeft(now time.Time) bool { return now.Sub(v.activeAt) > leaveTimeout }

func (v *viewer) updateUsualRate(t *timeline) {
	w := t.latest(wellSpan)
	s := w.summarize(&v.history)
	if v.recent.backlogged == 1 {
		// Start the wait for steady playback again. If the backlog ends, that may only mean that the
		// player has skipped media.
		v.unsteadyAt = t.now
	}
	isSteady := !v.arrivedAt.IsZero() && t.now.Sub(v.unsteadyAt) >= startSpan+w.duration
	v.playsWell = isSteady && s.rate >= minMediaRate && s.backlogged <= maxWellBacklog && !v.isBehind()
	switch {
	case !v.playsWell || v.isThrottled: // the current rate says nothing about the usual one
	case v.usualRate == 0:
		v.usualRate = s.rate
		v.usualDelay = s.meanDelay
		v.hasPlayed = true
	default:
		weight := t.durations[t.index(0)].Seconds() / usualRateMemory.Seconds()
		v.usualRate += weight * (s.rate - v.usualRate)
		v.usualDelay = min(v.usualDelay, s.meanDelay)
	}
}

func (v *viewer) updateLag(t *timeline) {
	if v.usualRate == 0 {
		return
	}
	w := t.latest(recentSpan)
	elapsed := t.durations[t.index(0)]
	// The lag grows by the part of this sample's time for which no media arrived, measured at the
	// usual rate. It shrinks if more than usual arrived.
	shortfall := 1 - w.rateAt(&v.history, 0)/v.usualRate
	v.lag = max(0, v.lag+time.Duration(shortfall*float64(elapsed)))
	if v.recent.backlogged < 0.5 && !v.history[t.index(0)].backlogged {
		// No data is waiting, so a low rate means that there is less to send, not that the viewer
		// lags.
		v.lag = 0
	}
}

// review dismisses a witness whose own link has become too slow: one that starves for maxStarvation
// although the line is not full, or that does not catch up within maxCatchUp.
func (v *viewer) review(t *timeline, isLineFull bool) {
	elapsed := t.durations[t.index(0)]
	if v.playsWell {
		v.starvedFor = 0
	} else if v.isStarved() && !isLineFull {
		v.starvedFor += elapsed
	}
	switch {
	case !v.isCatchingUp():
		v.catchingUpFor = 0
	case v.recent.rate > v.usualRate:
		v.catchingUpFor += elapsed / 4 // it gets four times as long while it makes progress
	default:
		v.catchingUpFor += elapsed
	}
	if v.starvedFor > maxStarvation || v.catchingUpFor > maxCatchUp {
		v.dismiss()
	}
}

// dismiss ends the viewer's status as a witness, until it has played well again.
func (v *viewer) dismiss() {
	v.usualRate = 0
	v.lag = 0
	v.starvedFor = 0
	v.catchingUpFor = 0
}
