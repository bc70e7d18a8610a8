package peer

import (
	"sync/atomic"
	"time"
)

const (
	// minWindowBytes is the number of unacknowledged bytes that is always allowed. It is less than
	// a keyframe of a modest stream.
	minWindowBytes = 32 << 10
	// maxUnackedTime is how long more than minWindowBytes may stay unacknowledged. It exceeds the
	// round-trip time of any reasonable cluster link plus the follower's acknowledgement delay.
	maxUnackedTime = 500 * time.Millisecond
)

// flowControl limits the unacknowledged data in flight to a follower. Without it, megabytes of
// network buffers would fill before the stream reader noticed a slow link, and the newest media
// would wait behind the buffered data.
type flowControl struct {
	ackedBytes atomic.Uint64
	wake       chan struct{} // signaled by each acknowledgement; capacity 1

	unacked []pendingWrite // unacknowledged writes, oldest first; owned by the sender
}

// pendingWrite is a write that the follower has not acknowledged yet.
type pendingWrite struct {
	totalBytes uint64 // cumulative bytes
	at         time.Time
}

func newFlowControl() *flowControl { return &flowControl{wake: make(chan struct{}, 1)} }

// ack records the total number of bytes that the follower has received.
func (f *flowControl) ack(n uint64) {
	f.ackedBytes.Store(n)
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// recordSent records the total number of bytes sent. Writes within 10 ms share one entry.
func (f *flowControl) recordSent(n uint64, now time.Time) {
	if len(f.unacked) == 0 || now.Sub(f.unacked[len(f.unacked)-1].at) > 10*time.Millisecond {
		f.unacked = append(f.unacked, pendingWrite{n, now})
		return
	}
	f.unacked[len(f.unacked)-1].totalBytes = n
}

// canSend reports whether more may be sent.
func (f *flowControl) canSend(now time.Time) bool {
	acked := f.ackedBytes.Load()
	for len(f.unacked) > 0 && f.unacked[0].totalBytes <= acked {
		f.unacked = f.unacked[1:]
	}
	if len(f.unacked) == 0 {
		return true
	}
	return f.unacked[len(f.unacked)-1].totalBytes-acked <= minWindowBytes || now.Sub(f.unacked[0].at) <= maxUnackedTime
}
