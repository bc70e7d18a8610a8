package uplink

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
)

// Class is the priority of a transfer.
type Class int32

const (
	// Repair is media of a running broadcast, or any other response that is needed soon.
	Repair Class = iota
	// Replay is a finished recording, whether it is copied or watched.
	Replay
)

// freeBytes is how much of a connection's data is not paced, so that short responses never wait.
const freeBytes = 16 << 10

// ErrHeld means that a replay cannot be sent because of Scheduler.HoldReplays. A spare line is a
// fallback Internet connection that may be metered, such as a tethered phone.
var ErrHeld = errors.New("replays are not sent over the spare line")

// HoldReplays sets whether replays are refused to machines outside the local network. Transfers
// that are under way fail.
func (s *Scheduler) HoldReplays(hold bool) { s.replaysHeld.Store(hold) }

// Conn returns a connection whose writes yield to the live media for the same node. Its class is
// Repair until Classify changes it.
func (s *Scheduler) Conn(node string, c net.Conn) net.Conn {
	ctx, cancel := context.WithCancel(context.Background())
	return &transfer{Conn: c, scheduler: s, node: node, ctx: ctx, cancel: cancel}
}

// Handler applies Conn to the connections of a cluster service.
func (s *Scheduler) Handler(serve func(node string, c net.Conn)) func(string, net.Conn) {
	return func(node string, c net.Conn) { serve(node, s.Conn(node, c)) }
}

// Classify sets the class of a connection's further writes, unless it returns ErrHeld. It ignores a
// connection that does not come from Scheduler.Conn.
func Classify(c net.Conn, class Class) error {
	t, ok := c.(*transfer)
	if !ok {
		return nil
	}
	if t.isHeld(class) {
		return ErrHeld
	}
	t.class.Store(int32(class))
	return nil
}

type transfer struct {
	net.Conn
	scheduler *Scheduler
	node      string
	class     atomic.Int32
	offered   atomic.Int64    // bytes passed to Write
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
}

// isHeld reports whether HoldReplays forbids data of this class on the connection. Only a machine
// whose round-trip time shows that it is on the local network is exempt.
func (t *transfer) isHeld(class Class) bool {
	if class != Replay || !t.scheduler.replaysHeld.Load() {
		return false
	}
	c, ok := t.Conn.(carrier.RTTReporter)
	return !ok || c.MinRTT() == 0 || c.MinRTT() >= localRTT
}

// Write sends b in pieces, at the rate that the live media to the same node leaves. The first
// freeBytes of a connection are not delayed, nor is anything while that node receives no live
// media. It returns ErrHeld as soon as HoldReplays forbids the transfer.
func (t *transfer) Write(b []byte) (written int, err error) {
	class := Class(t.class.Load())
	paced := t.offered.Add(int64(len(b))) > freeBytes
	for written < len(b) && err == nil {
		if t.isHeld(class) {
			return written, ErrHeld
		}
		n, wait := len(b)-written, time.Duration(0)
		if l := t.scheduler.lineTo(t.node); l != nil && paced {
			n, wait = l.reserve(class, n, time.Now())
		}
		if wait > 0 && retry.Sleep(t.ctx, wait) != nil {
			return written, net.ErrClosed
		}
		n, err = t.Conn.Write(b[written:][:n])
		written += n
	}
	return written, err
}

func (t *transfer) Close() error {
	t.cancel()
	return t.Conn.Close()
}
