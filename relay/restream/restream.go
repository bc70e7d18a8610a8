// Package restream forwards live streams to other RTMP and RTMPS servers without transcoding.
//
// Each target server is handled by a background job on the node that receives the stream. The job
// has its own connection and bounded queue. It uses Shoal's own RTMP client, which limits how much
// data an untrusted server can send.
package restream

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/live/encoder/rtmp"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

const (
	// A target that falls behind by more than these limits skips to the next keyframe.
	maxLag        = 5 * time.Second
	maxQueueBytes = 8 << 20
	// Some servers check the key and the codecs only after they have received media. A target is
	// reported as active after confirmDelay, and a disconnect within earlyPeriod counts as
	// a refusal.
	confirmDelay = 3 * time.Second
	earlyPeriod  = 15 * time.Second
	// A target is reported as slow for slowPeriod after it has skipped media.
	slowPeriod = 30 * time.Second
	// idleDelay is how long the source may be silent before the job is reported as waiting.
	idleDelay    = 2 * time.Second
	pollInterval = 100 * time.Millisecond
)

// Forwarder runs restream jobs.
type Forwarder struct {
	// Capacity counts the forwarded bytes against the uplink budget. Targets are never refused.
	Capacity relay.Capacity

	streams     relay.Lives
	connections prometheus.Gauge
	sentBytes   prometheus.Counter
	skips       prometheus.Counter
	failures    *prometheus.CounterVec
}

// New returns a Forwarder for the streams that this node ingests. reg may be nil.
func New(streams relay.Lives, reg prometheus.Registerer) *Forwarder {
	f := obs.Must(reg)
	return &Forwarder{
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
	stream := f.awaitMedia(ctx, job)
	if stream == nil {
		return nil
	}
	err := f.publish(ctx, job, stream, target)
	if err == nil || ctx.Err() != nil {
		return nil
	}
	f.failures.WithLabelValues(jobs.Reason(err)).Inc()
	return redact(err, target.Key)
}

// awaitMedia returns the stream once new media arrives, or nil if ctx ends first. Connecting while
// the encoder is disconnected would send the same stale frames on every attempt.
func (f *Forwarder) awaitMedia(ctx context.Context, job *jobs.Job) *live.Stream {
	for ctx.Err() == nil {
		stream, ok := f.streams.Stream(job.Stream)
		if !ok || stream.Info().Ended {
			_ = retry.Sleep(ctx, pollInterval)
			continue
		}
		if hasNewMedia(ctx, stream) {
			return stream
		}
		job.Waiting()
	}
	return nil
}

// hasNewMedia reports whether a chunk arrives within idleDelay. Buffered chunks do not count.
func hasNewMedia(ctx context.Context, stream *live.Stream) bool {
	viewer := stream.Watch(live.ViewerOptions{})
	defer viewer.Close()
	for ok := true; ok; {
		_, ok, _ = viewer.Next()
	}
	for timeout := time.After(idleDelay); ; {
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

// publish connects to a target and sends the stream until the stream or the connection ends.
func (f *Forwarder) publish(ctx context.Context, job *jobs.Job, stream *live.Stream, t Target) error {
	u, err := url.Parse(t.URL)
	if err != nil {
		return err
	}
	secure, port := u.Scheme == "rtmps", "1935"
	if secure {
		port = "443"
	}
	target := rtmp.Target{Addr: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port)), App: strings.TrimPrefix(u.Path, "/"), Key: t.Key}
	viewer := stream.Watch(live.ViewerOptions{MaxLag: maxLag, MaxBytes: maxQueueBytes})
	defer viewer.Close()
	client, err := rtmp.DialTarget(ctx, target, rtmp.Options{Dialer: fetch.Dialer(t.Admin), TLS: secure})
	if err != nil {
		return dialError(err)
	}
	f.connections.Inc()
	defer f.connections.Dec()
	defer context.AfterFunc(ctx, client.PrepareClose)()

	c := &connection{Forwarder: f, job: job, stream: stream, viewer: viewer, client: client, openedAt: time.Now(), skipCount: viewer.Skips()}
	err = c.run(ctx)
	// A clean stop ends the broadcast on many servers, so it is sent only if no retry will follow.
	if errors.Is(err, errEnded) || errors.Is(context.Cause(ctx), jobs.ErrFinished) {
		_ = client.Close()
		return nil
	}
	_ = client.Abort()
	return err
}

var errEnded = errors.New("the broadcast has ended")

// connection is one publishing session at a target.
type connection struct {
	*Forwarder
	job    *jobs.Job
	stream *live.Stream
	viewer *live.Viewer
	client *rtmp.Client

	openedAt    time.Time
	init        *media.Init // Init of the latest chunk
	lastMediaAt time.Time
	skipCount   int // the viewer's skip count at the last check
	lastSkipAt  time.Time
}

// run sends media until the broadcast ends or the connection fails. It returns nil if the caller
// should reconnect without reporting an error.
func (c *connection) run(ctx context.Context) error {
	mux := muxer{send: func(t rtmp.Type, ms uint32, body []byte) error {
		c.sentBytes.Add(float64(len(body)))
		c.Capacity.CountSent(len(body))
		return c.client.Send(t, ms, body)
	}}
	ticker := time.NewTicker(idleDelay)
	defer ticker.Stop()
	for ctx.Err() == nil {
		item, ok, err := c.viewer.Next()
		if errors.Is(err, io.EOF) {
			return errEnded
		}
		if ok {
			if c.init != nil && item.Restart && !sameCodecs(c.init, item.Init) {
				return nil // servers expect the same tracks for a whole connection
			}
			c.init, c.lastMediaAt = item.Init, time.Now()
			if err := mux.write(item); err != nil {
				return c.preferServerError(err)
			}
			c.reportProgress()
			continue
		}
		select {
		case <-c.viewer.Ready():
		case <-ctx.Done():
		case <-c.client.Done():
			if time.Since(c.lastMediaAt) > idleDelay {
				return nil // the target gave up on a silent source
			}
			return c.preferServerError(c.client.Err())
		case <-ticker.C:
			if current, _ := c.streams.Stream(c.job.Stream); current != c.stream {
				return nil
			}
			if time.Since(c.lastMediaAt) > idleDelay && time.Since(c.lastSkipAt) > slowPeriod {
				c.job.Waiting()
			}
		}
	}
	return nil
}

func (c *connection) reportProgress() {
	if skips := c.viewer.Skips(); skips > c.skipCount {
		c.skips.Add(float64(skips - c.skipCount))
		c.skipCount, c.lastSkipAt = skips, time.Now()
	}
	if time.Since(c.lastSkipAt) < slowPeriod {
		c.job.Degraded(errSkipping)
	} else if time.Since(c.openedAt) >= confirmDelay {
		c.job.Running()
	}
}

var errSkipping = jobs.NewError(reasonSlow, errors.New("the connection cannot keep up, so media is skipped"))

// preferServerError explains why the connection failed. If the server sent an error of its own,
// that error replaces the given I/O error.
func (c *connection) preferServerError(err error) error {
	if refused, ok := errors.AsType[*rtmp.RefusedError](c.client.Err()); ok {
		err = refused
	} else if errors.Is(err, io.EOF) {
		err = errors.New("the server closed the connection")
	}
	return sendError(err, c.init, time.Since(c.openedAt) < earlyPeriod)
}

func sameCodecs(a, b *media.Init) bool {
	return slices.EqualFunc(mainTracks(a), mainTracks(b), func(a, b *media.Track) bool { return a.Codec.Name() == b.Codec.Name() })
}
