package web

import (
	"context"
	"runtime"
	"runtime/metrics"
	"time"
)

const (
	// busyQueue is the number of goroutines per core that may wait for the CPU when a viewer enters.
	busyQueue = 2
	// maxTurn lets viewers enter slowly even if the node never has CPU time to spare.
	maxTurn = 250 * time.Millisecond
	// maxArrivalWait limits the whole wait, however long the queue is.
	maxArrivalWait = 15 * time.Second
)

// arrivals lets new viewers load the player one after another while the CPU is busy. Each page is
// followed by several requests. Goroutines have no priorities, so the requests of a crowd would
// otherwise delay the media of those who are already watching. The channel must have a capacity of
// one. It is full during a viewer's turn, which lasts until the CPU is free or maxTurn has passed.
type arrivals chan struct{}

// wait returns when it is a viewer's turn, or ctx has ended.
func (a arrivals) wait(ctx context.Context, busy func() bool) {
	isAnotherViewersTurn := len(a) > 0
	if !isAnotherViewersTurn && !busy() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxArrivalWait)
	defer cancel()
	select {
	case a <- struct{}{}:
		defer func() { <-a }()
	case <-ctx.Done():
		return
	}
	for deadline := time.Now().Add(maxTurn); time.Now().Before(deadline) && ctx.Err() == nil; {
		time.Sleep(3 * time.Millisecond) // lets the previous viewers' requests arrive
		if !busy() {
			return
		}
	}
}

// cpuBusy reports whether goroutines are queuing for the CPU.
func cpuBusy() bool {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64() > uint64(busyQueue*runtime.GOMAXPROCS(0))
}
