package uplink

import (
	"context"
	"net"
	"sync"
	"syscall"
	"time"

	"shoal/internal/sys/retry"
)

// sampleInterval is the time between looks at the watched sockets during a Background transfer.
const sampleInterval = 40 * time.Millisecond

// maxBackgroundGain is lower than maxGain, because a socket reports a queue later than a Flow does.
const maxBackgroundGain = 1.04

// Watch makes Background transfers slow down while data queues up on a connection of the dialer. It
// is for TCP connections that leave the cluster, and so have no Flow. A nil Scheduler does nothing.
func (s *Scheduler) Watch(d *net.Dialer) *net.Dialer {
	if s == nil {
		return d
	}
	watched := *d
	watched.Control = func(network, address string, c syscall.RawConn) error {
		if d.Control != nil {
			if err := d.Control(network, address, c); err != nil {
				return err
			}
		}
		s.forgetClosedSockets()
		s.sockets.Store(c, nil)
		return nil
	}
	return &watched
}

// forgetClosedSockets stops watching the sockets that have been closed.
func (s *Scheduler) forgetClosedSockets() {
	for c := range s.sockets.Range {
		// Control fails only for a closed socket, so an empty function serves as the test.
		err := c.(syscall.RawConn).Control(func(uintptr) {})
		if err != nil {
			s.sockets.Delete(c)
		}
	}
}

// hasQueue reports whether the data of any watched socket is waiting, here or in the network.
func (s *Scheduler) hasQueue() (queued bool) {
	for c := range s.sockets.Range {
		// Control fails for a closed socket, which has no queue.
		_ = c.(syscall.RawConn).Control(func(fd uintptr) { queued = isQueued(fd) })
		if queued {
			return true
		}
	}
	return false
}

// Background paces uploads to hosts outside the cluster. Like any caller of Scheduler.Wait, it
// yields to live media for other nodes. It also yields to restreams and to viewers on the Internet:
// while a stream is live, it slows down whenever data keeps queuing on the sockets that
// Scheduler.Watch has registered. It is safe for concurrent use.
type Background struct {
	Scheduler *Scheduler
	IsLive    func() bool

	mu        sync.Mutex
	pacer     pacer // its rate is 0 while nothing is live
	sampledAt time.Time
	drained   bool // a sample since the last adjustment has found no queue
}

// Dialer prepares the dialer of the uploads' connections.
func (b *Background) Dialer(d *net.Dialer) *net.Dialer {
	d = b.Scheduler.Watch(d)
	watch := d.Control
	d.Control = func(network, address string, c syscall.RawConn) error {
		if err := watch(network, address, c); err != nil {
			return err
		}
		// Keep the kernel's queue of unsent data short. Otherwise megabytes that were written earlier
		// would still go out, unpaced, after a stream has begun.
		return c.Control(limitUnsent)
	}
	return d
}

// Wait waits until some of the next size bytes may be sent, and returns their number.
func (b *Background) Wait(ctx context.Context, size int) (int, error) {
	now := time.Now()
	if b.claimSample(now) {
		b.record(b.IsLive(), b.Scheduler.hasQueue(), now)
	}
	size, wait := b.reserve(size, now)
	if wait > 0 {
		if err := retry.Sleep(ctx, wait); err != nil {
			return 0, err
		}
	}
	return size, b.Scheduler.Wait(ctx, size)
}

// claimSample reports whether the caller should take the next sample. Only one caller per
// sampleInterval gets true.
func (b *Background) claimSample(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isDue := now.Sub(b.sampledAt) >= sampleInterval
	if isDue {
		b.sampledAt = now
	}
	return isDue
}

// record adjusts the rate to a sample. It slows down only if every sample of an adjustInterval has
// found a queue, because a keyframe causes a brief queue too.
func (b *Background) record(isLive, queued bool, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := &b.pacer
	b.drained = b.drained || !queued
	elapsed := now.Sub(p.adjustedAt)
	switch {
	case !isLive:
		p.rate = 0
	case p.rate == 0 || elapsed > idleTimeout: // a stream or an upload has just begun, so start slowly
		p.rate, p.gain = 2*minPace, 1
	case elapsed < adjustInterval:
		return
	case !b.drained: // every sample has found a queue
		p.rate, p.gain = max(0.7*p.rate, minPace), 1
	case p.used/elapsed.Seconds() > p.rate/2: // the uploads use most of the rate
		p.speedUp(maxBackgroundGain)
	}
	p.used, p.adjustedAt, b.drained = 0, now, false
}

func (b *Background) reserve(size int, now time.Time) (int, time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.pacer.rate == 0 {
		return size, 0
	}
	return b.pacer.take(size, now)
}
