// Package ladder transcodes a live stream's video to smaller sizes, called rungs.
//
// Each rung is one ffmpeg process on the least loaded node. Its frames return to the ingest node
// and enter the session as an additional video track, with keyframes where the source has them. The
// source never waits for a rung. A rung that falls behind is dropped.
package ladder

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"shoal/ingest"
	"shoal/internal/media"
)

// Errors of Ladder.Run.
var (
	ErrOverloaded = errors.New("the server cannot transcode this rendition in real time")
	ErrNoWorker   = errors.New("no node can transcode")
)

// errRestart ends a rung that should restart immediately with new parameters.
var errRestart = errors.New("the source changed")

// Options configures a Ladder.
type Options struct {
	Worker *Worker // this node's worker
	// Peers returns the other nodes that may transcode.
	Peers func() []string
	// Open connects to another node.
	Open func(ctx context.Context, node, service string) (net.Conn, error)
}

// Ladder runs the rungs of the streams that a node ingests. It is safe for concurrent use.
type Ladder struct {
	opts       Options
	limits     rungLimits
	assignLock chan struct{} // serializes assignWorker; a channel, so that waiting can be cancelled

	mu       sync.Mutex
	taps     map[media.LiveID]*Tap
	changed  chan struct{}        // closed and replaced when a videoRun begins or ends
	failedAt map[string]time.Time // when a rung last failed, by node
}

// New returns a Ladder.
func New(o Options) *Ladder {
	return &Ladder{
		opts: o, limits: defaultLimits, assignLock: make(chan struct{}, 1),
		taps: map[media.LiveID]*Tap{}, changed: make(chan struct{}), failedAt: map[string]time.Time{},
	}
}

// Tap registers a new ingest session of a stream, and returns the Tap that takes its video. The
// caller must close the Tap.
func (l *Ladder) Tap(stream media.LiveID) *Tap {
	t := &Tap{ladder: l, stream: stream, output: make(chan ingest.Packet, queueFrames)}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taps[stream] = t
	return t
}

func (l *Ladder) removeTap(t *Tap) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taps[t.stream] == t {
		delete(l.taps, t.stream)
	}
}

func (l *Ladder) notifyChanged() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.changed)
	l.changed = make(chan struct{})
}

// currentRun returns a stream's current videoRun (a stretch of video with the same parameters and
// clock), or nil. The channel is closed when any stream's videoRun begins or ends.
func (l *Ladder) currentRun(stream media.LiveID) (*videoRun, <-chan struct{}) {
	l.mu.Lock()
	t, changed := l.taps[stream], l.changed
	l.mu.Unlock()
	if t == nil {
		return nil, changed
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.run, changed
}

// Status receives the state changes of a rung.
type Status interface {
	Waiting() // there is no source video, or it is no larger than the rung
	Running()
}

// Run transcodes one rung of a stream, across reconnects, until ctx ends or the rung fails. The
// size is the length of the frame's shorter side, in pixels.
func (l *Ladder) Run(ctx context.Context, stream media.LiveID, size int, status Status) error {
	for ctx.Err() == nil {
		source, changed := l.currentRun(stream)
		// Wait while there is no video that is larger than the rung. Otherwise transcode, and start
		// over if the source changes.
		if source == nil || size >= min(source.track.Width, source.track.Height) {
			status.Waiting()
			select {
			case <-changed:
			case <-ctx.Done():
			}
		} else if err := l.transcode(ctx, source, size, status); !errors.Is(err, errRestart) {
			return err
		}
	}
	return ctx.Err()
}
