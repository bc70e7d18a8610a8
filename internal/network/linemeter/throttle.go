package linemeter

import (
	"slices"
	"time"
)

// This file shares a full "line", the node's Internet connection, among its viewers. Viewers are
// taken in order of priority until the line's speed is used up. Those who do not fit are the
// "surplus". They are throttled, and share the "rest" of the line with pages and downloads.
//
// In the "mesh", viewers pass media to each other peer to peer. A viewer who is "sharing" receives
// some data for the mesh, and may also still receive its "own copy" of the stream. Rates are in
// bit/s, and a bitRate parameter is the most that one viewer of the stream needs.

const (
	// The viewers who keep their rate may use unthrottledShare of the line. Together with the throttled
	// ones, they may use totalShare.
	unthrottledShare = 0.9
	totalShare       = 0.95
	// catchUpShare is set aside while witnesses, the viewers who have played well before, receive
	// media that is overdue.
	catchUpShare = 0.2
	// Pages and downloads always get minBulkShare, so that a newcomer or the owner can load a page.
	minBulkShare = 0.05
	// minThrottledRate keeps a connection alive, so that the viewer can be asked to share.
	minThrottledRate = 8_000
	// minThrottleTime is how long a viewer stays throttled even if it seems to need less.
	minThrottleTime = 2 * recentSpan
)

// need returns the bit rate that a viewer would use if the line were not full. It excludes traffic
// for the mesh, in which viewers share media peer to peer. The bitRate parameter is the stream's.
func (v *viewer) need(bitRate int64) float64 {
	rate := max(0, v.recent.rate-v.sharedRate)
	switch {
	case v.needsLittle(bitRate):
		return rate
	case v.isSharing:
		return float64(bitRate) // it keeps its own copy until the mesh has filled its buffer
	case v.usualRate > 0:
		return v.usualRate
	case v.isUndisturbed() && !v.isThrottled:
		// The viewer has no usual rate yet, but nothing holds it back, so its current rate shows
		// its need. The cap leaves out the burst with which a player fills its buffer.
		return min(rate, allowedFactor*float64(bitRate))
	}
	return float64(bitRate)
}

// needsLittle reports whether a client makes only a few requests, as before playback or in the mesh.
func (v *viewer) needsLittle(bitRate int64) bool {
	isLow := v.recent.rate-v.sharedRate < float64(bitRate)/4
	if v.isSharing {
		return !v.hasOwnCopy || isLow && !v.isThrottled
	}
	// A low rate shows a low need only if nothing else explains it: the viewer is not throttled,
	// its data is not usually waiting, and it has not played at a higher rate before.
	return isLow && !v.hasPlayed && !v.isThrottled && v.recent.backlogged < 0.5
}

// byPriority puts the favored first, and then those who have played well. Otherwise it keeps the order of arrival.
func (a audience) byPriority() audience {
	rank := func(v *viewer) int {
		switch {
		case v.isFavored:
			return 0
		case v.hasPlayed:
			return 1
		}
		return 2
	}
	return slices.SortedStableFunc(slices.Values(a), func(v, w *viewer) int { return rank(v) - rank(w) })
}

// surplus returns the viewers for whom a line has no room, in the order of their priority, and the
// bit rate that the other viewers and the mesh need. Once one viewer does not fit, no later one
// does. The first viewer, favored viewers and those who need little are never surplus.
//
// reserve is a fraction of the speed that viewers who have not played well yet must leave unused.
func (a audience) surplus(speed, reserve float64, bitRate int64) (surplus audience, needed float64) {
	for _, v := range a {
		needed += v.sharedRate
	}
	for i, v := range a.byPriority() {
		need := v.need(bitRate)
		share := unthrottledShare
		if !v.hasPlayed {
			share -= reserve
		}
		// Each viewer after this one needs at least minThrottledRate.
		neededByLater := float64(len(a)-i-1) * minThrottledRate
		fits := len(surplus) == 0 && needed+need+neededByLater <= share*speed
		if fits || i == 0 || v.isFavored || v.needsLittle(bitRate) {
			needed += need
		} else {
			surplus = append(surplus, v)
		}
	}
	return surplus, needed
}

// reserve returns the fraction of the line that is set aside for witnesses who are catching up.
func (a audience) reserve() float64 {
	if slices.ContainsFunc(a, (*viewer).isCatchingUp) {
		return catchUpShare
	}
	return 0
}

// throttle protects the earlier viewers of a full line. It slows the latest viewers down, so that
// they use only what the earlier ones leave.
type throttle struct {
	viewers audience  // in the order of their priority
	since   time.Time // when a viewer was last added
	rest    float64   // what the other viewers leave, in bit/s
}

// start throttles the viewers for whom the line has no room.
func (t *throttle) start(a audience, speed float64, bitRate int64, now time.Time) {
	surplus, _ := a.surplus(speed, a.reserve(), bitRate)
	if slices.ContainsFunc(surplus, func(v *viewer) bool { return !v.isThrottled }) {
		t.since = now
	}
	t.stop() // release the previous set, which the new one replaces
	t.viewers = surplus
	for _, v := range t.viewers {
		v.isThrottled = true
	}
}

// adjust releases the throttled viewers for whom the line now has room, and those who do not even
// use their throttled rate, since none of their data waits. It then recomputes t.rest. It does
// nothing while the speed is unknown (0).
func (t *throttle) adjust(a audience, speed float64, bitRate int64, now time.Time) {
	if speed == 0 {
		return
	}
	surplus, needed := a.surplus(speed, a.reserve(), bitRate)
	t.viewers = slices.DeleteFunc(t.viewers, func(v *viewer) bool {
		needsLess := now.Sub(t.since) >= minThrottleTime && v.recent.backlogged == 0
		v.isThrottled = !needsLess && slices.Contains(surplus, v)
		return !v.isThrottled
	})
	// A surplus viewer who is not throttled still uses the line, so count its actual rate.
	for _, v := range surplus {
		if !v.isThrottled {
			needed += max(0, v.recent.rate-v.sharedRate)
		}
	}
	t.rest = max(0, totalShare*speed-needed)
	if a.reserve() > 0 {
		t.rest = 0 // the viewers who are catching up get all that is left
	}
}

// rates divides the rest of the line. It returns the bit rate for each connection of a throttled
// viewer, and for each of a number of pages and downloads.
func (t *throttle) rates(speed float64, bulkConnections int) (viewer, bulk int64) {
	share := t.rest / float64(max(1, len(t.viewers)+bulkConnections))
	leastForBulk := minBulkShare * speed / float64(max(1, bulkConnections))
	return roundRate(share), roundRate(max(share, leastForBulk))
}

// roundRate rounds down to a multiple of minThrottledRate, but not to 0, which would mean no limit.
// Small changes then cause no system calls.
func roundRate(bitRate float64) int64 {
	return max(1, int64(bitRate/minThrottledRate)) * minThrottledRate
}

// releaseFirst gives the first throttled viewer its full rate back, to test whether the line has room.
func (t *throttle) releaseFirst() {
	if len(t.viewers) > 0 {
		t.viewers[0].isThrottled = false
		// End its status as a witness, so that its own trouble during the test does not count as
		// evidence that the line is full.
		t.viewers[0].dismiss()
		t.viewers = t.viewers[1:]
	}
}

func (t *throttle) stop() {
	for _, v := range t.viewers {
		v.isThrottled = false
	}
	t.viewers = nil
}
