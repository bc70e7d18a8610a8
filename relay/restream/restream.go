// Package restream forwards live streams to RTMP and Icecast servers.
//
// Each target is an outbound job (see package jobs), so a venue's public server sends it instead of
// the node behind the uplink. The job has its own connection and bounded queue. It uses Shoal's own
// clients, which limit how much data an untrusted server can send.
package restream

import (
	"context"
	"net/url"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

const (
	// fillDelay is how long the source may be silent before a still and silence replace it, except
	// during a break. Media that arrives later can resume only at a keyframe.
	fillDelay = 4 * time.Second
	// idleDelay is how long the source may be silent before the job is reported as waiting.
	idleDelay    = 2 * time.Second
	pollInterval = 100 * time.Millisecond
)

// Forwarder runs restream jobs.
type Forwarder struct {
	// Capacity counts the forwarded bytes against the uplink budget. Targets are never refused.
	Capacity relay.Capacity

	opts        Options
	latestCard  chan encodedCard // the latest picture of a break's message; empty while one is being encoded
	streams     relay.Lives
	connections prometheus.Gauge
	sentBytes   prometheus.Counter
	skips       prometheus.Counter
	failures    *prometheus.CounterVec
}

// New returns a Forwarder for a registry of streams, which may be a relay.Follower. reg may be nil.
func New(streams relay.Lives, reg prometheus.Registerer) *Forwarder {
	return NewWithCapacity(streams, relay.Capacity{}, reg)
}

// NewWithCapacity is like New, but the Forwarder counts what it sends against the node's capacity.
func NewWithCapacity(streams relay.Lives, capacity relay.Capacity, reg prometheus.Registerer) *Forwarder {
	f := obs.Must(reg)
	latestCard := make(chan encodedCard, 1)
	latestCard <- encodedCard{}
	return &Forwarder{
		Capacity:    capacity,
		latestCard:  latestCard,
		streams:     streams,
		connections: f.Gauge("shoal_restream_connections", "Open connections to restream targets."),
		sentBytes:   f.Counter("shoal_restream_sent_bytes_total", "Media bytes sent to restream targets."),
		skips:       f.Counter("shoal_restream_skips_total", "Times that a slow restream target skipped to the next keyframe."),
		failures:    f.CounterVec("shoal_restream_failures_total", "Failed or lost connections to restream targets, by reason.", "reason"),
	}
}

// Run forwards a stream over one connection. The setting must have exactly one target (see
// Setting.Split).
func (f *Forwarder) Run(ctx context.Context, job *jobs.Job, s Setting) error {
	target := s.Targets[0]
	u, err := url.Parse(target.URL)
	if err != nil {
		return err
	}
	stream := f.awaitMedia(ctx, job)
	if stream == nil {
		return nil
	}
	// The media may have arrived together with the target's withdrawal, so do not even connect then.
	if err := job.Authorize(ctx); err != nil {
		return err
	}
	if target.isIcecast() {
		err = f.publishIcecast(ctx, job, stream, u, target)
	} else {
		err = f.publishRTMP(ctx, job, stream, u, target)
	}
	if err == nil || ctx.Err() != nil {
		return nil
	}
	f.failures.WithLabelValues(jobs.Reason(err)).Inc()
	return redact(err, target.Key)
}

// awaitMedia returns the stream once new media arrives or it is on a break, or nil if ctx ends
// first. Connecting while the encoder is lost would start a broadcast with stale frames.
func (f *Forwarder) awaitMedia(ctx context.Context, job *jobs.Job) *live.Stream {
	start := time.Now()
	for ctx.Err() == nil {
		if stream := f.readyStream(ctx, job.Stream); stream != nil {
			return stream
		}
		if time.Since(start) >= idleDelay {
			job.Waiting()
		}
		_ = retry.Sleep(ctx, pollInterval)
	}
	return nil
}

// readyStream returns a stream if it has new media or can show its break, and otherwise nil. It
// starts to relay a stream that is on another node.
func (f *Forwarder) readyStream(ctx context.Context, id media.LiveID) *live.Stream {
	if follower, ok := f.streams.(relay.Follower); ok {
		_, _ = follower.Follow(ctx, id) // after a failure, the lookup below finds no stream
	}
	stream, ok := f.streams.Stream(id)
	if !ok || stream.Info().Ended {
		return nil
	}
	if p, ok := f.streams.(relay.Preloader); ok {
		p.Preload(ctx, stream)
	}
	_, hasKeyframe := lastKeyframe(stream)
	canShowBreak := hasKeyframe && f.isPaused(ctx, id)
	if canShowBreak || hasNewMedia(ctx, stream) {
		return stream
	}
	return nil
}

// hasNewMedia reports whether a chunk arrives within idleDelay. Buffered chunks do not count.
func hasNewMedia(ctx context.Context, stream *live.Stream) bool {
	viewer := stream.Watch(live.ViewerOptions{})
	defer viewer.Close()
	// Discard the chunks that are already buffered.
	for ok := true; ok; {
		_, ok, _ = viewer.Next()
	}
	timeout := time.After(idleDelay)
	for {
		select {
		case <-viewer.Ready():
			if _, ok, _ := viewer.Next(); ok {
				return true
			}
		case <-timeout:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

func (f *Forwarder) breakMessage(ctx context.Context, id media.LiveID) (message string, paused bool) {
	if f.opts.Break == nil {
		return "", false
	}
	return f.opts.Break(ctx, id)
}

func (f *Forwarder) isPaused(ctx context.Context, id media.LiveID) bool {
	_, paused := f.breakMessage(ctx, id)
	return paused
}

func (f *Forwarder) countSent(bytes int) {
	f.sentBytes.Add(float64(bytes))
	f.Capacity.CountSent(bytes)
}
