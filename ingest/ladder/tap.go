package ladder

import (
	"context"
	"slices"
	"sync"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
)

const (
	// queueFrames bounds the frames that wait for a worker, or for the source's goroutine.
	queueFrames = 1024
	// initialSpan is how long the first frames of a run are kept, so that a rung that starts a
	// moment after the broadcast covers all of it.
	initialSpan = 2 * time.Second
	// bitRateSpan is how much video is needed to measure the source's bit rate.
	bitRateSpan = 10 * time.Second
)

// A Tap copies the normalized video of one session to its rungs (transcoded renditions) and
// collects their frames. Its exported methods are called from the session's goroutine. Only Close
// waits for the rungs.
type Tap struct {
	ladder *Ladder
	stream media.LiveID
	output chan ingest.Packet

	mu  sync.Mutex
	run *videoRun // nil while there is no video
}

// videoRun is a stretch of video with the same parameters and clock.
type videoRun struct {
	tap    *Tap
	track  media.Track
	origin int64         // the run's time 0 on the encoder's clock, in the track's ticks
	ending chan struct{} // closed after the session's last frame, so that the rungs finish their queues
	done   chan struct{} // closed to stop the rungs: at the next run, or when Close returns

	// Guarded by tap.mu.
	initialUnits []media.Unit
	queues       []*frameQueue
	bytes        int64         // payload of the frames so far
	span         time.Duration // duration of the frames so far
}

// frameQueue is the queue of one rung. It starts at a keyframe and is closed if it overflows.
type frameQueue struct {
	units      chan media.Unit
	done       chan struct{} // closed when the rung has ended
	started    bool
	frameCount int   // queued so far
	lastDTS    int64 // DTS of the last one
}

// Begin starts a new run of continuous media (see normalize.Sink). It ends the video of the
// previous run. The rungs get no frames from the new run unless b has video.
func (t *Tap) Begin(b media.Begin) {
	var next *videoRun
	if i := slices.IndexFunc(b.Tracks, func(t media.Track) bool { return t.Codec.Kind() == media.Video }); i >= 0 {
		origin := b.Origin.Milliseconds() * int64(b.Tracks[i].Timescale) / 1000
		next = &videoRun{tap: t, track: b.Tracks[i], origin: origin, ending: make(chan struct{}), done: make(chan struct{})}
	}
	t.mu.Lock()
	previous := t.run
	t.run = next
	t.mu.Unlock()
	if previous != nil {
		close(previous.done)
	}
	t.ladder.notifyChanged()
}

// Unit passes a frame to the rungs. It ignores audio, and the repeated frames that the normalizer
// inserts during a pause. It also counts the frame for bitRate, and keeps the frames of the first
// initialSpan for rungs that start late. A rung whose queue has overflowed gets no more frames.
func (t *Tap) Unit(u media.Unit) {
	t.mu.Lock()
	defer t.mu.Unlock()
	run := t.run
	if run == nil || u.Track != run.track.ID || u.Repeat {
		return
	}
	run.bytes, run.span = run.bytes+int64(len(u.Payload)), media.TicksToDuration(u.DTS, run.track.Timescale)
	if run.span < initialSpan && len(run.initialUnits) < queueFrames {
		run.initialUnits = append(run.initialUnits, u)
	} else {
		run.initialUnits = nil
	}
	run.queues = slices.DeleteFunc(run.queues, func(q *frameQueue) bool { return !q.enqueue(u) })
}

// enqueue queues a frame. It returns false if the queue overflowed.
func (q *frameQueue) enqueue(u media.Unit) bool {
	q.started = q.started || u.Independent()
	if !q.started {
		return true
	}
	select {
	case q.units <- u:
		q.frameCount, q.lastDTS = q.frameCount+1, u.DTS
		return true
	default:
		close(q.units)
		return false
	}
}

// Drain passes the packets that the rungs have produced to the session.
func (t *Tap) Drain(deliver func(ingest.Packet) error) {
	for range len(t.output) {
		_ = deliver(<-t.output) // a rung must not fail the session
	}
}

// Close ends the rungs. It first delivers their last frames, so that their recordings are complete.
func (t *Tap) Close(deliver func(ingest.Packet) error) {
	t.ladder.removeTap(t)
	t.mu.Lock()
	run := t.run
	t.run = nil
	var queues []*frameQueue
	if run != nil {
		queues = slices.Clone(run.queues)
	}
	t.mu.Unlock()
	if run == nil {
		return
	}
	close(run.ending)
	defer close(run.done)
	for timeout := time.After(t.ladder.limits.flushTimeout); len(queues) > 0; {
		select {
		case p := <-t.output:
			_ = deliver(p)
		case <-queues[0].done:
			queues = queues[1:]
		case <-timeout:
			return
		}
	}
	t.Drain(deliver)
}

// subscribe returns a queue of the run's frames, including the initial ones if they are still kept.
func (r *videoRun) subscribe() *frameQueue {
	q := &frameQueue{units: make(chan media.Unit, queueFrames), done: make(chan struct{})}
	r.tap.mu.Lock()
	defer r.tap.mu.Unlock()
	for _, u := range r.initialUnits {
		q.enqueue(u)
	}
	r.queues = append(r.queues, q)
	return q
}

func (r *videoRun) unsubscribe(q *frameQueue) {
	close(q.done)
	r.tap.mu.Lock()
	defer r.tap.mu.Unlock()
	r.queues = slices.DeleteFunc(r.queues, func(other *frameQueue) bool { return other == q })
}

// progress returns the number of frames that q has queued, and the DTS of the last one.
func (r *videoRun) progress(q *frameQueue) (frames int, lastDTS int64) {
	r.tap.mu.Lock()
	defer r.tap.mu.Unlock()
	return q.frameCount, q.lastDTS
}

// bitRate returns the source's mean video bit rate. Until enough video has been measured, it
// returns the rate that the encoder declared, which may be 0.
func (r *videoRun) bitRate() (rate int, measured bool) {
	r.tap.mu.Lock()
	defer r.tap.mu.Unlock()
	if r.span < bitRateSpan {
		return r.track.Bitrate, false
	}
	return int(float64(r.bytes*8) / r.span.Seconds()), true
}

// emit hands a packet to the session's goroutine.
func (r *videoRun) emit(ctx context.Context, p ingest.Packet) {
	select {
	case r.tap.output <- p:
	case <-ctx.Done():
	}
}
