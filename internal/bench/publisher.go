package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"shoal/internal/simulate/encoder"
)

// publisher is a simulated encoder that is sending a clip to a node.
type publisher struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // valid once done is closed

	firstKeyframeAt atomic.Int64 // when the first keyframe was sent, in Unix ns; 0 if not yet
	bytes           atomic.Int64 // payload bytes sent so far
}

// publish loops the clip, with timestamp marks, to a stream until stop is called.
func (b *bench) publish(ctx context.Context, n *node, l live) *publisher {
	return publish(ctx, n, l, b.clip)
}

func publish(ctx context.Context, n *node, l live, clip *encoder.Clip) *publisher {
	ctx, cancel := context.WithCancel(ctx)
	pub := &publisher{cancel: cancel, done: make(chan struct{})}
	p := &encoder.Publisher{URL: n.publishURL(l), Source: clip.Loop(), Mark: true, Sent: func(p encoder.Packet, at time.Time) {
		pub.bytes.Add(int64(len(p.Data)))
		if p.IsKeyframe() {
			pub.firstKeyframeAt.CompareAndSwap(0, at.UnixNano())
		}
	}}
	go func() {
		defer close(pub.done)
		pub.err = p.Run(ctx)
	}()
	return pub
}

// stop stops publishing. It returns an error if the publisher had ended early.
func (p *publisher) stop() error {
	early := false
	select {
	case <-p.done:
		early = true
	default:
	}
	p.cancel()
	<-p.done
	if early && p.err == nil {
		return fmt.Errorf("publisher stopped early")
	}
	return p.err
}

// publishAll publishes streams, spread over nodes. It returns two functions. The first returns the
// total bytes sent so far, and the second stops publishing.
func publishAll(ctx context.Context, nodes []*node, lives []live, clip *encoder.Clip) (sent func() int64, stop func() error) {
	var publishers []*publisher
	for i, l := range lives {
		publishers = append(publishers, publish(ctx, nodes[i%len(nodes)], l, clip))
		_ = sleep(ctx, 50*time.Millisecond) // stagger the keyframes
	}
	sent = func() (sum int64) {
		for _, pub := range publishers {
			sum += pub.bytes.Load()
		}
		return sum
	}
	return sent, func() (err error) {
		for _, pub := range publishers {
			err = errors.Join(err, pub.stop())
		}
		return err
	}
}
