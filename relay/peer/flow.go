package peer

import (
	"sync/atomic"
	"time"
)

const (
	// window is the number of unacknowledged bytes that is always allowed. It is less than a
	// keyframe of a modest stream.
	window = 32 << 10
	// transit is how long a larger amount may stay unacknowledged. It exceeds the round-trip time
	// of any reasonable cluster link plus the follower's acknowledgement delay.
	transit = 500 * time.Millisecond
)

// flow limits the unacknowledged data in flight to a follower. Without it, megabytes of network
// buffers would fill before the stream reader noticed a slow link, and the newest media would wait
// behind them.
type flow struct {
	acked atomic.Uint64
	wake  chan struct{} // capacity 1

	marks []mark // unacknowledged writes, oldest first; owned by the sender
}

type mark struct {
	sent uint64 // cumulative bytes
	at   time.Time
}

func newFlow() *flow { return &flow{wake: make(chan struct{}, 1)} }

// ack records the total number of bytes that the follower has received.
func (f *flow) ack(n uint64) {
	f.acked.Store(n)
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// sent records the total number of bytes sent.
func (f *flow) sent(n uint64, now time.Time) {
	if len(f.marks) == 0 || now.Sub(f.marks[len(f.marks)-1].at) > 10*time.Millisecond {
		f.marks = append(f.marks, mark{n, now})
		return
	}
	f.marks[len(f.marks)-1].sent = n
}

// open reports whether more may be sent.
func (f *flow) open(now time.Time) bool {
	acked := f.acked.Load()
	for len(f.marks) > 0 && f.marks[0].sent <= acked {
		f.marks = f.marks[1:]
	}
	if len(f.marks) == 0 {
		return true
	}
	return f.marks[len(f.marks)-1].sent-acked <= window || now.Sub(f.marks[0].at) <= transit
}
