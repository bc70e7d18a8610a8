package uplink

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/media"
)

const (
	// MinWindow is the number of unacknowledged bytes that a flow may always have.
	MinWindow = 32 << 10
	// flightTime is how long data may stay unacknowledged beyond the round trip. It covers a few
	// retransmissions. Anything more would wait in network buffers, where it cannot be dropped.
	flightTime = 750 * time.Millisecond
	// urgentFlightTime applies to audio and the lowest quality, which therefore keep flowing when
	// the other qualities have to wait.
	urgentFlightTime = 2 * time.Second
	// freshAge is the age up to which media counts as sent in real time, and not from a backlog.
	freshAge    = 200 * time.Millisecond
	historySpan = 4 * time.Second
)

// FlowOptions describes a Flow.
type FlowOptions struct {
	Node      string
	Stream    media.LiveID
	Rendition media.RenditionID // the first one, if the connection carries several
	// Slack is how late media may be before that counts as falling behind.
	Slack time.Duration
}

// Flow schedules the live media on one connection to a follower, the node that receives a stream.
// All flows to one node share a line. A chunk's "lag" is the time from its arrival on this node
// until the follower acknowledges it, and a growing lag shows that the line is too slow.
//
// While CanSend is true, the sender passes each chunk to Admit, writes it with or without its data,
// and calls Sent. It then writes any Padding, the filler with which the line probes for more
// capacity. Another goroutine may call Acknowledged.
type Flow struct {
	FlowOptions
	scheduler *Scheduler
	line      *line
	wake      chan struct{}

	// Guarded by the line's lock.
	qualities    []*quality
	sent, acked  uint64
	next         write         // what Admit has noted for Sent
	unacked      []write       // oldest first
	history      []delivery    // covers historySpan, oldest first
	catchingUp   bool          // the latest chunk came from a backlog
	mediaAt      time.Time     // when the latest chunk was sent
	leastLag     time.Duration // the least lag since line.adjustPace reset it; 0 if nothing was acknowledged
	trend        trend
	excusedUntil time.Time
}

// write is data that awaits its acknowledgement.
type write struct {
	end        uint64 // the connection's byte count after it
	size       float64
	sentAt     time.Time
	producedAt time.Time // zero unless it is a chunk
	video      *quality  // set if it has video data
}

// delivery is the data that one acknowledgement covered.
type delivery struct {
	at                time.Time
	bytes, mediaBytes float64
}

// Ready returns a channel that receives a value when CanSend may have become true.
func (f *Flow) Ready() <-chan struct{} { return f.wake }

// CanSend reports whether more media may be written. That is always so while at most MinWindow
// bytes are unacknowledged. Beyond that, the oldest unacknowledged write must be no older than a
// round trip plus flightTime, or plus urgentFlightTime for an urgent flow.
func (f *Flow) CanSend() bool {
	f.line.mu.Lock()
	defer f.line.mu.Unlock()
	if len(f.unacked) == 0 || f.sent-f.acked <= MinWindow {
		return true
	}
	now, allowed := time.Now(), f.line.rtt.least()+flightTime
	if f.line.isUrgent(f, now) {
		allowed += urgentFlightTime - flightTime
	}
	// While a backlog is being sent, also limit the bytes in flight to what was recently delivered.
	// The age test below would let the whole backlog out at once, because all those writes are new.
	if f.catchingUp {
		if delivered, _ := f.deliveredSince(now.Add(-allowed)); float64(f.sent-f.acked) > max(delivered, 4*MinWindow) {
			return false
		}
	}
	return now.Sub(f.unacked[0].sentAt) <= allowed
}

// Sent records a write. The total counts all bytes written to the connection so far. Heartbeats
// need not be recorded.
func (f *Flow) Sent(total uint64) {
	f.line.mu.Lock()
	defer f.line.mu.Unlock()
	w, now := f.next, time.Now()
	w.end, w.size, w.sentAt = total, float64(total-f.sent), cmp.Or(w.sentAt, now)
	f.sent, f.next, f.unacked = total, write{}, append(f.unacked, w)
	f.line.probe.owed -= w.size // a running probe needs that much less padding
	f.settle(now)               // the acknowledgement may have come first
}

// Acknowledged records the total number of bytes that the follower has received.
func (f *Flow) Acknowledged(total uint64) {
	f.line.mu.Lock()
	f.acked = max(f.acked, total)
	f.settle(time.Now())
	f.line.mu.Unlock()
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// Excuse keeps the flow's lag from counting against the line for the next second. It is for a
// connection that is about to be replaced with a faster one.
func (f *Flow) Excuse() {
	f.line.mu.Lock()
	defer f.line.mu.Unlock()
	f.excusedUntil = time.Now().Add(time.Second)
}

// settle takes measurements from the writes that have been acknowledged, and forgets them.
func (f *Flow) settle(now time.Time) {
	d, count := delivery{at: now}, 0
	var newestChunk write
	for ; count < len(f.unacked) && f.unacked[count].end <= f.acked; count++ {
		w := f.unacked[count]
		d.bytes += w.size
		if !w.producedAt.IsZero() {
			d.mediaBytes += w.size
			newestChunk = w
		}
	}
	if count == 0 {
		return
	}
	f.unacked = slices.Delete(f.unacked, 0, count)
	f.history = append(f.history, d)
	for now.Sub(f.history[0].at) > historySpan {
		f.history = f.history[1:]
	}
	if d.mediaBytes > 0 {
		lag := max(1, now.Sub(newestChunk.producedAt)) // never 0, which leastLag uses for "none"
		f.leastLag = min(lag, cmp.Or(f.leastLag, lag))
		f.line.rtt.add(now.Sub(newestChunk.sentAt), now)
		// Judge the line only by the lag beyond the allowed slack and the unavoidable round trip.
		excessLag := lag - f.Slack - f.line.rtt.least()
		f.line.review(f, excessLag, now)
	}
}

// deliveredSince returns the bytes acknowledged after a time, with and without padding.
func (f *Flow) deliveredSince(t time.Time) (bytes, mediaBytes float64) {
	for _, d := range f.history {
		if d.at.After(t) {
			bytes, mediaBytes = bytes+d.bytes, mediaBytes+d.mediaBytes
		}
	}
	return bytes, mediaBytes
}

// backlog returns the age of the oldest unacknowledged media.
func (f *Flow) backlog(now time.Time) time.Duration {
	for _, w := range f.unacked {
		if !w.producedAt.IsZero() {
			return now.Sub(w.producedAt)
		}
	}
	return 0
}
