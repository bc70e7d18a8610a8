package capacity

import (
	"slices"
	"time"
)

// arrivalTimeout is how long an admitted guest holds a place without being counted as watching.
const arrivalTimeout = 15 * time.Second

// guests tracks the viewers who are not crew, either on the local network or on the whole node.
//
// A guest is "counted" once their page reports that they are watching. Players such as VLC and
// downloads never report. Such "uncounted" guests are taken to be present until the traffic has
// returned to its level before they came. Traffic alone cannot show whether there are guests,
// because it includes the crew's previews, page loads and restreams.
type guests struct {
	watching int
	arriving []time.Time // when those who are not yet counted were admitted, oldest first

	hasUncounted bool
	otherRate    int64 // the traffic that is not for guests, in bit/s
	bitRate      int64 // of the latest guest's video
}

// sample updates g from the number of counted guests and the current traffic, in bit/s. Each newly
// counted guest is removed from the arriving ones.
func (g *guests) sample(watching int, rate int64, now time.Time) {
	arrived := min(max(0, watching-g.watching), len(g.arriving))
	g.watching = watching
	g.arriving = g.arriving[arrived:]

	beforeTimeout := len(g.arriving)
	g.arriving = slices.DeleteFunc(g.arriving, func(admitted time.Time) bool {
		return now.Sub(admitted) > arrivalTimeout
	})
	// A guest who was admitted but never reported is probably using a player that does not report.
	if len(g.arriving) < beforeTimeout {
		g.hasUncounted = true
	}
	// The uncounted guests have left once the traffic is within half a viewer's bit rate of its
	// level without guests.
	g.otherRate = min(g.otherRate, rate)
	if rate < g.otherRate+g.bitRate/2 {
		g.hasUncounted = false
	}
}

// admit records a newcomer. The rate is the traffic without the newcomer.
func (g *guests) admit(v Viewer, rate int64) {
	switch {
	case v.Crew:
		g.otherRate += v.BitRate
	case v.BitRate > 0: // otherwise the guest waits for a broadcast to start
		if g.isEmpty() {
			g.otherRate = rate
		}
		g.bitRate = v.BitRate
		g.arriving = append(g.arriving, time.Now())
	}
}

// places returns how many places the counted and the arriving guests take.
func (g *guests) places() int { return g.watching + len(g.arriving) }

func (g *guests) isEmpty() bool { return g.places() == 0 && !g.hasUncounted }

// isUnwatched reports whether the node has no guests. The caller holds mu.
func (l *Limiter) isUnwatched() bool { return l.o.Guests != nil && l.guests.isEmpty() }
