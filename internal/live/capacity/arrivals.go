package capacity

import "math/bits"

// recentArrivals is how many of the latest guests show how the audience arrives.
const recentArrivals = 16

// arrivals describes how the latest guests reached the node.
type arrivals struct {
	count           int    // at most recentArrivals
	proxied         uint16 // one bit for each, with the latest in the lowest
	isLatestOutside bool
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

// NeedsBudget reports whether nothing keeps the audience from overfilling the line, because it
// arrives through a proxy, which hides the line, and there is no budget. A few such guests prove
// nothing, because the proxy may be their own.
func (l *Limiter) NeedsBudget() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	proxied := bits.OnesCount16(l.arrivals.proxied)
	isBehindProxy := proxied > 0 && 2*proxied >= l.arrivals.count
	// An entered speed does not apply to the guests of an untrusted proxy, who seem to be local.
	hasBudget := l.status.UplinkBudget > 0 || l.line.Entered > 0 && l.arrivals.isLatestOutside
	_, isLifted := l.lifts[UplinkLimit]
	return isBehindProxy && !hasBudget && !isLifted
}
