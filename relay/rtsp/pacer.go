package rtsp

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/sys/retry"
)

const (
	// maxTrackLag is how far one track may arrive behind the other and still be sent on time.
	// ffmpeg collects up to 0.7 s of AAC in one RTP packet.
	maxTrackLag = 750 * time.Millisecond
	// jitterMargin is how much media is buffered in addition to the lag between the tracks.
	jitterMargin = 50 * time.Millisecond
	// The pace differs from real time by 1/slewDivisor, to catch up or to refill the buffer.
	slewDivisor = 200
	// maxReadAhead and maxQueued limit the pacer's queue. Any further backlog stays in the
	// subscription, which skips media if the player is slow.
	maxReadAhead = time.Second
	maxQueued    = 1024
)

// subscription is the part of relay.Subscription that a pacer uses.
type subscription interface {
	Next(context.Context) (live.Item, error)
	Poll() (live.Item, bool, error)
}

// pacer delivers chunks in timestamp order and in real time. GStreamer derives each track's clock
// from its arrival times, so a burst or a fast catch-up moves audio and video apart.
type pacer struct {
	sub subscription
	// startBuffer is the minimum duration of media to buffer at a restart, when the lag between the
	// tracks is not known yet.
	startBuffer time.Duration

	queue   []live.Item // sorted by start
	restart *live.Item  // the first chunk after a discontinuity; it follows the queue
	err     error       // the subscription's error

	// The following durations are on the stream's clock, and are reset at each restart.
	firstStart, newestStart time.Duration // start of the first and of the newest chunk
	position                time.Duration // playback position; chunks that start by then are due
	lag                     time.Duration // the most by which an arriving chunk has started before newestStart
	advancedAt              time.Time     // when position was updated
}

// next waits until a chunk is due. It fails at once if the player loses access.
func (p *pacer) next(ctx context.Context) (live.Item, error) {
	for {
		p.fill()
		switch {
		case p.err != nil && (len(p.queue) == 0 || !errors.Is(p.err, io.EOF)):
			// At the broadcast's end (io.EOF) the queue is played out first. Other errors apply at once.
			return live.Item{}, p.err
		case len(p.queue) > 0:
			p.advance()
			item := p.queue[0]
			wait := item.Chunk.Start() - p.position
			if wait <= 0 {
				p.queue = slices.Delete(p.queue, 0, 1)
				return item, ctx.Err()
			}
			// An earlier chunk may arrive meanwhile.
			if err := retry.Sleep(ctx, min(wait, jitterMargin)); err != nil {
				return live.Item{}, err
			}
		case p.restart != nil:
			p.begin()
		default:
			var item live.Item
			if item, p.err = p.sub.Next(ctx); p.err == nil {
				p.add(item)
			}
		}
	}
}

// fill reads the chunks that have arrived, up to the next restart.
func (p *pacer) fill() {
	for p.err == nil && p.restart == nil && len(p.queue) < maxQueued && p.newestStart-p.position < maxReadAhead {
		item, ok, err := p.sub.Poll()
		p.err = err
		if !ok {
			return
		}
		p.add(item)
	}
}

// add inserts a chunk into the queue in timestamp order. A chunk that follows a discontinuity is
// set aside in p.restart until the queue has been played.
func (p *pacer) add(item live.Item) {
	if item.Restart {
		p.restart = &item
		return
	}
	start := item.Chunk.Start()
	p.newestStart = max(p.newestStart, start)
	p.lag = min(max(p.lag, p.newestStart-start), maxTrackLag)
	// Drop audio that starts before the first keyframe. Its timestamp would precede the start time
	// announced in the RTP-Info header or, after a restart, overlap audio that was already sent.
	if start < p.firstStart {
		return
	}
	i := len(p.queue)
	for i > 0 && p.queue[i-1].Chunk.Start() > start {
		i--
	}
	p.queue = slices.Insert(p.queue, i, item)
}

// begin starts the clock at the pending restart.
func (p *pacer) begin() {
	start := p.restart.Chunk.Start()
	p.queue = append(p.queue, *p.restart)
	p.restart = nil
	p.firstStart, p.newestStart, p.position, p.lag = start, start, start, 0
	p.fill()
	// If less than startBuffer of media has arrived, put the position before the first chunk by the
	// missing amount, which delays that chunk.
	p.position, p.advancedAt = min(start, p.newestStart-p.startBuffer), time.Now()
}

// advance moves p.position forward by the elapsed time. It runs slightly faster or slower than real
// time, to keep the buffered duration near p.lag + jitterMargin.
func (p *pacer) advance() {
	now := time.Now()
	elapsed := now.Sub(p.advancedAt)
	slew := elapsed / slewDivisor
	if p.newestStart-p.position < p.lag+jitterMargin {
		slew = -slew
	}
	p.position, p.advancedAt = p.position+elapsed+slew, now
}
