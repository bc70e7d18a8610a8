package capacity

import "math/bits"

// recentArrivals is how many of the latest guests (viewers who are not crew) show how the audience
// arrives.
const recentArrivals = 16

// arrivals describes how the latest guests reached the node.
type arrivals struct {
	count           int    // at most recentArrivals
	proxied         uint16 // one bit per guest, set if it came through a proxy; bit 0 is the latest
	isLatestOutside bool   // the latest guest has an address on the Internet
}

func (a *arrivals) add(v Viewer) {
	if v.Crew {
		return
	}
	a.count = min(a.count+1, recentArrivals)
	a.proxied <<= 1
	if v.Proxied {
		a.proxied |= 1
	}
	a.isLatestOutside = v.Outside
}

// NeedsBudget reports whether the owner should set an uplink budget. The node cannot measure its
// Internet line behind a proxy, so without a budget nothing keeps the audience from overfilling the
// line. The node is taken to be behind a proxy if at least half of the latest guests came through
// one. A smaller share proves nothing, because a guest may use a proxy of their own.
func (l *Limiter) NeedsBudget() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	proxied := bits.OnesCount16(l.arrivals.proxied)
	isBehindProxy := proxied > 0 && 2*proxied >= l.arrivals.count
	// The line speed that the owner has entered limits only viewers on the Internet. Guests behind
	// an untrusted proxy seem to be local, so it counts only if the latest guest was seen as outside.
	hasBudget := l.status.UplinkBudget > 0 || l.line.Entered > 0 && l.arrivals.isLatestOutside
	_, isLifted := l.lifts[UplinkLimit] // a budget is set, but Lift has suspended it
	return isBehindProxy && !hasBudget && !isLifted
}
