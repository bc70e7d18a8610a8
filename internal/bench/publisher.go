package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/internal/live/encoder"
)

// publisher is a simulated encoder that is sending a clip to a node.
type publisher struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // valid once done is closed

	firstKeyframeAt atomic.Int64 // when the first keyframe was sent, nanoseconds since the epoch; 0 if not yet
	bytes           atomic.Int64 // payload bytes sent so far
}

// publish loops the clip, with timestamp marks, to a stream until stop is called.
func (b *bench) publish(ctx context.Context, n *node, l live) *publisher {
	return publish(ctx, n, l, b.clip)
}

func publish(ctx context.Context, n *node, l live, clip *encoder.Clip) *publisher {
	ctx, cancel := context.WithCancel(ctx)
	f := &publisher{cancel: cancel, done: make(chan struct{})}
	p := &encoder.Publisher{URL: n.publishURL(l), Source: clip.Loop(), Mark: true, Sent: func(p encoder.Packet, at time.Time) {
		f.bytes.Add(int64(len(p.Data)))
		if p.IsKeyframe() {
			f.firstKeyframeAt.CompareAndSwap(0, at.UnixNano())
		}
	}}
	go func() {
		defer close(f.done)
		f.err = p.Run(ctx)
	}()
	return f
}

// stop stops publishing. It returns an error if the publisher had ended early.
func (f *publisher) stop() error {
	early := false
	select {
	case <-f.done:
		early = true
	default:
	}
	f.cancel()
	<-f.done
	if early && f.err == nil {
		return fmt.Errorf("publisher stopped early")
	}
	return f.err
}

// publishAll publishes streams, spread over nodes. It returns two functions. The first returns the
// total bytes sent so far, and the second stops publishing.
func publishAll(ctx context.Context, nodes []*node, lives []live, clip *encoder.Clip) (sent func() int64, stop func() error) {
	var feeds []*publisher
	for i, l := range lives {
		feeds = append(feeds, publish(ctx, nodes[i%len(nodes)], l, clip))
		_ = sleep(ctx, 50*time.Millisecond) // stagger the keyframes
	}
	sent = func() (sum int64) {
		for _, f := range feeds {
			sum += f.bytes.Load()
		}
		return sum
	}
	return sent, func() (err error) {
		for _, f := range feeds {
			err = errors.Join(err, f.stop())
		}
		return err
	}
}
