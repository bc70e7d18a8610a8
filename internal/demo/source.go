package demo

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/app"
	"shoal/internal/catalog"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
)

const (
	minReconnectDelay = 50 * time.Millisecond
	maxReconnectDelay = 5 * time.Second
	// cueDelay lets a broadcast start before its first cue arrives.
	cueDelay = 300 * time.Millisecond
)

// source plays a clip in a loop. Like an encoder with backup servers, it moves to another node when
// its own stops.
type source struct {
	stream catalog.Declared
	// cues are captions or track titles, spread evenly over the clip.
	cues    []string
	sendCue func(n *app.Node, text string) error

	clip     *encoder.Clip
	dueCues  chan string   // cues that are waiting to be sent
	keyframe time.Duration // offset into the clip of the last keyframe that was sent

	receiver atomic.Pointer[app.Node] // the node of the current connection; nil between connections
}

// startSource plays an FLV file until ctx ends.
func (d *demo) startSource(ctx context.Context, flv string, s *source) error {
	clip, err := encoder.LoadFLV(strings.NewReader(flv))
	if err != nil {
		return fmt.Errorf("load the clip of %q: %w", s.stream.Title, err)
	}
	s.clip = clip
	s.dueCues = make(chan string, 1)
	d.workers.Go(func() {
		defer close(s.dueCues)
		d.keepPublishing(ctx, s)
	})
	d.workers.Go(func() {
		for text := range s.dueCues {
			// The visitor may stop a node or turn captions off, so a lost cue is normal and is not
			// retried. The error is left out of the log, because it can contain a key.
			n, err := d.anyNode()
			if err == nil {
				err = s.sendCue(n, text)
			}
			if err != nil {
				d.opts.Log.Debug("demo caption or title was not accepted", "stream", s.stream.Name)
			}
		}
	})
	return nil
}

func (d *demo) keepPublishing(ctx context.Context, s *source) {
	delay := minReconnectDelay
	for {
		began := time.Now()
		n, err := d.anyNode()
		if err == nil {
			publisher := encoder.Publisher{URL: rtmpURL(n, s.stream), Source: s.packets}
			s.receiver.Store(n)
			err = publisher.Run(ctx)
			s.receiver.Store(nil)
		}
		// The connection worked for a while, so reset the backoff.
		if time.Since(began) > time.Second {
			delay = minReconnectDelay
		}
		if retry.Sleep(ctx, delay) != nil {
			return
		}
		d.opts.Log.Info("demo encoder disconnected; reconnecting", "stream", s.stream.Name, "error", err)
		delay = min(delay*3/2, maxReconnectDelay)
	}
}

// packets yields the looping clip for one connection, and queues each cue when it is due. After a
// reconnect, it resumes at the last keyframe that the previous connection sent. A packet's Due is
// the time at which to send it, and its Time is its timestamp in milliseconds.
func (s *source) packets(yield func(encoder.Packet) bool) {
	resumeAt := s.keyframe
	cueLength := s.clip.Duration / time.Duration(len(s.cues))
	// Resume with the cue whose start is nearest to that keyframe.
	nextCue := int((resumeAt + cueLength/2) / cueLength)
	for p := range s.clip.Loop() {
		position := p.Due // keeps growing as the clip repeats
		// Skip the frames before that keyframe, and shift the times of the rest to start at zero.
		// Packets other than frames are always sent.
		if p.IsFrame() {
			if position < resumeAt {
				continue
			}
			p.Due -= resumeAt
			p.Time -= resumeAt.Milliseconds()
		}
		if !yield(p) {
			return
		}
		if p.Type == encoder.Video && p.IsKeyframe() {
			s.keyframe = position % s.clip.Duration
		}
		if position >= time.Duration(nextCue)*cueLength+cueDelay {
			select {
			case s.dueCues <- s.cues[nextCue%len(s.cues)]:
			default: // media never waits for text
			}
			nextCue++
		}
	}
}
