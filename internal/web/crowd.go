package web

import (
	"runtime/debug"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// Arrivals are counted with a token bucket that refills at usualArrivalRate viewers a second
	// and holds crowdSize tokens. An empty bucket means that a crowd is arriving.
	usualArrivalRate = 2
	crowdSize        = 10
	// crowdGCPercent lets garbage pile up for longer. The runtime's memory limit still applies.
	crowdGCPercent = 200
	crowdDuration  = 30 * time.Second
)

// crowd is shared by all handlers, as the garbage collector is.
var crowd = newCrowdDetector(debug.SetGCPercent)

// crowdDetector trades memory for CPU time while a crowd arrives. Each collection scans the stacks
// of all connections, and on a saturated board that pauses the media of those already watching.
type crowdDetector struct {
	usual        *rate.Limiter
	setGCPercent func(int) int
	relaxed      atomic.Bool
}

func newCrowdDetector(setGCPercent func(int) int) *crowdDetector {
	return &crowdDetector{usual: rate.NewLimiter(usualArrivalRate, crowdSize), setGCPercent: setGCPercent}
}

// count records a viewer's arrival. If a crowd is arriving, it makes garbage collection less
// frequent for crowdDuration, unless that has already been done.
func (d *crowdDetector) count() {
	if d.usual.Allow() {
		return // not a crowd
	}
	if alreadyRelaxed := d.relaxed.Swap(true); alreadyRelaxed {
		return
	}
	previous := d.setGCPercent(crowdGCPercent)
	time.AfterFunc(crowdDuration, func() {
		d.setGCPercent(previous)
		d.relaxed.Store(false)
	})
}
