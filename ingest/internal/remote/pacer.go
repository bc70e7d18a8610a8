package remote

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/semaphore"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// A remote server delivers media in bursts, such as whole HLS segments. The pacer turns the bursts
// back into a steady stream. Each reader puts batches of events into a queue, and the pacer sends
// every frame when its timestamp is due on the wall clock.
//
// There is one input, or two if the audio has its own playlist. A jump is a break in the
// timestamps, as after a restart of the encoder. Slewing is playing slightly faster or slower, so
// that the buffer neither empties nor grows when the origin's clock drifts.

const (
	// sendAhead is how early a frame may be sent. Wake-ups are a third of the CPU cost, and push
	// viewers already get audio in chunks of this length.
	sendAhead = 75 * time.Millisecond
	// maxLateness is the delay that the pacer catches up on. After a longer one, it refills its buffer.
	maxLateness = time.Second
	// A step in the timestamps beyond these bounds is a jump of the clock and takes no time.
	maxStepBackMillis, maxGapMillis = 500, 10_000
	// maxSkewMillis is how far separate audio and video may be apart.
	maxSkewMillis = 60_000
	// slewDivisor limits the correction for the drift of the origin's clock to 0.2%.
	slewDivisor = 500
	// maxHeldEvents bounds the events between two frames.
	maxHeldEvents = 256

	// Values of pacer.slewSign.
	slowDown, normalSpeed, speedUp = 1, 0, -1
)

var errSkew = fail(reasonFormat, "the timestamps of the audio and the video do not match")

// event is one call of a Sink.
type event struct {
	packet       ingest.Packet
	millis       int64 // the packet's decode time
	announcement *ingest.Announcement
	title        *string
}

func packetEvent(p ingest.Packet) event {
	millis, _ := p.Millis()
	return event{packet: p, millis: millis}
}

func (e *event) isFrame() bool { return e.packet.Data != nil }

// schedule is when a batch should start to play, and by how much that may be missed.
type schedule struct {
	due         time.Time
	early, late time.Duration
}

// batch is media that arrived together.
type batch struct {
	schedule
	events []event
	size   int64
}

// queue carries batches from a reader to the pacer.
type queue struct {
	batches chan batch
	space   *semaphore.Weighted

	// The other fields belong to the reader.
	capacity  int64 // in bytes
	hadFrames bool
}

func newQueue(length int) *queue {
	q := &queue{batches: make(chan batch, length), space: semaphore.NewWeighted(maxQueuedBytes)}
	// A semaphore cannot be resized, so take all of it now and let grow release the usable share.
	q.space.TryAcquire(maxQueuedBytes)
	q.grow(minQueuedBytes)
	return q
}

// grow raises the capacity, which cannot exceed maxQueuedBytes.
func (q *queue) grow(capacity int64) {
	if capacity > q.capacity {
		q.space.Release(capacity - q.capacity)
		q.capacity = capacity
	}
}

func (q *queue) put(ctx context.Context, b batch) error {
	for i := range b.events {
		// Count at most the queue's capacity, or Acquire would wait forever for a larger batch.
		b.size = min(b.size+int64(len(b.events[i].packet.Data)), q.capacity)
	}
	q.hadFrames = q.hadFrames || b.size > 0
	if err := q.space.Acquire(ctx, b.size); err != nil {
		return err
	}
	select {
	case q.batches <- b:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// input is the pacer's position in a queue.
type input struct {
	*queue
	batch            // its events are those that are left
	fresh      bool  // no frame of the batch has been sent
	lastMillis int64 // pacer.millis at this input's last frame, or at the last jump
}

func (in *input) pop() event {
	e := in.events[0]
	in.events[0] = event{} // let the packet's data be freed before the rest of the batch
	in.events = in.events[1:]
	return e
}

// pacer merges its inputs and sends each frame when it is due. Media arrives in bursts, but push
// viewers buffer only a fraction of a second. Timestamps are passed on unchanged.
type pacer struct {
	sink   Sink
	inputs []*input
	held   []event // to be sent before the next frame

	millis   int64                // the highest timestamp since the last jump
	due      time.Time            // when the frame at millis plays; zero at first
	last     map[media.Kind]int64 // each track's last timestamp since the last jump
	slewSign time.Duration        // slowDown, speedUp or normalSpeed
}

// run returns nil when all inputs are closed and empty. If ctx ends because the server has ended the
// session, run offers the sink what has been downloaded, without waiting until it is due.
func (p *pacer) run(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		in, err := p.choose()
		if in == nil {
			return cmp.Or(err, ctx.Err())
		}
		e := in.pop()
		p.advanceClock(in, &e)
		if wait := time.Until(p.due); wait > sendAhead {
			timer.Reset(wait)
			select {
			case <-timer.C:
			case <-ctx.Done():
			}
		}
		if ctx.Err() != nil && !errors.Is(context.Cause(ctx), broadcast.ErrExpelled) {
			return ctx.Err()
		}
		if err := p.send(e); err != nil {
			return err
		}
	}
}

// peek waits for an input's next frame. It moves the events before that frame, such as titles and
// codec parameters, to p.held. It returns nil at the end of the input, or if more than
// maxHeldEvents events are held.
func (p *pacer) peek(in *input) *event {
	for len(p.held) <= maxHeldEvents {
		if len(in.events) == 0 {
			in.space.Release(in.size)
			in.batch, in.fresh = <-in.batches
			if !in.fresh { // the reader has closed the queue
				break
			}
		} else if in.events[0].isFrame() {
			return &in.events[0]
		} else {
			p.held = append(p.held, in.pop())
		}
	}
	return nil
}

// choose returns the input with the next frame, or nil at the end.
func (p *pacer) choose() (*input, error) {
	main, audio := p.inputs[0], p.inputs[len(p.inputs)-1]
	// Without separate audio, the two inputs are the same, and so are their next frames.
	mainFrame, audioFrame := p.peek(main), p.peek(audio)
	// Before anything has been sent, drop the audio that precedes the first video frame.
	for p.due.IsZero() && mainFrame != nil && audioFrame != nil && audioFrame.millis < mainFrame.millis {
		dropped := audio.pop()
		if mainFrame.millis-dropped.millis > maxSkewMillis {
			return nil, errSkew
		}
		audioFrame = p.peek(audio)
	}
	switch {
	case len(p.held) > maxHeldEvents:
		return nil, fail(reasonFormat, "the stream has no audio or video")
	case mainFrame == nil && audioFrame == nil:
		return nil, nil
	case mainFrame == nil:
		return audio, nil
	case audioFrame == nil:
		return main, nil
	// One input has fallen too far behind the other.
	case p.millis-min(main.lastMillis, audio.lastMillis) > maxSkewMillis:
		return nil, errSkew
	case p.isAudioFirst(mainFrame, audioFrame):
		return audio, nil
	}
	return main, nil
}

// isAudioFirst reports whether the next frame of the audio input goes before that of the main input.
func (p *pacer) isAudioFirst(mainFrame, audioFrame *event) bool {
	mainJumps, audioJumps := p.jumps(mainFrame), p.jumps(audioFrame)
	if mainJumps != audioJumps {
		return mainJumps // both inputs finish the old clock before either starts the new one
	}
	return audioFrame.millis < mainFrame.millis
}

// jumps reports whether a frame starts a new clock, because it is the first frame or its timestamp
// is too far from the previous ones.
func (p *pacer) jumps(e *event) bool {
	last, ok := p.last[e.packet.Kind]
	jumpsBack := ok && e.millis < last-maxStepBackMillis
	jumpsAhead := e.millis > p.millis+maxGapMillis
	return p.due.IsZero() || jumpsBack || jumpsAhead
}

// advanceClock sets p.due to the time at which a frame plays. That time normally advances with the
// timestamps. in.schedule.due is only the reader's target for the start of the frame's batch.
func (p *pacer) advanceClock(in *input, e *event) {
	jumped := p.jumps(e)
	if jumped {
		p.millis, p.last = e.millis, map[media.Kind]int64{}
		for _, other := range p.inputs {
			other.lastMillis = e.millis
		}
	}
	if e.millis > p.millis {
		step := time.Duration(e.millis-p.millis) * time.Millisecond
		p.millis = e.millis
		p.due = p.due.Add(step + p.slewSign*step/slewDivisor)
	}
	p.last[e.packet.Kind], in.lastMillis = e.millis, p.millis
	// Restart from the batch's schedule if playback is too late to catch up, or if a jump would
	// make it too early.
	now := time.Now()
	isTooLate := now.Sub(p.due) > maxLateness
	isTooEarly := jumped && in.schedule.due.Sub(p.due) > in.schedule.early
	if isTooLate || isTooEarly {
		p.due = now.Add(max(0, in.schedule.due.Sub(now)))
	}
	// At the start of each batch of the main input, adjust the speed to stay near the batch's
	// schedule.
	if in.fresh && in == p.inputs[0] {
		switch offset := p.due.Sub(in.schedule.due); {
		case offset < -in.schedule.early:
			p.slewSign = slowDown
		case offset > in.schedule.late:
			p.slewSign = speedUp
		default:
			p.slewSign = normalSpeed
		}
	}
	in.fresh = false
}

// send sends the held events and a frame.
func (p *pacer) send(frame event) error {
	now := time.Now()
	p.held = append(p.held, frame)
	for _, e := range p.held {
		switch {
		case e.announcement != nil:
			p.sink.Announce(*e.announcement)
		case e.title != nil:
			p.sink.SetTitle(*e.title)
		default:
			e.packet.Arrival = now
			if err := p.sink.Packet(e.packet); err != nil {
				return err
			}
		}
	}
	p.held = p.held[:0]
	return nil
}
