package restream

import (
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/network/fetch"
	"shoal/internal/network/rtmp"
	"shoal/relay"
)

// This file sends a stream to one RTMP server, the target. While the stream has no media, the
// connection sends silence and a still picture, so that the target does not end the broadcast.
// During a break (the owner has paused the stream), that picture is a card, which shows the break's
// message.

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
	slowPeriod = 20 * time.Second
	// A connection without media checks for a break every breakInterval.
	breakInterval = time.Second
	// fillInterval is the time between writes of the still and silence.
	fillInterval = 2 * fillStep
)

// publishRTMP connects to a target and sends the stream until the stream or the connection ends.
func (f *Forwarder) publishRTMP(ctx context.Context, job *jobs.Job, stream *live.Stream, u *url.URL, t Target) error {
	if err := f.checkPrivacy(job.Stream, t.Privacy); err != nil {
		return err
	}
	target := rtmp.Target{Addr: hostPort(u), App: strings.TrimPrefix(u.Path, "/"), Key: t.Key}
	c := &connection{Forwarder: f, job: job, keepsEncoding: t.KeepFrame, privacy: t.Privacy, delivery: &delivery{job: job}}
	c.watch(stream)
	defer func() { c.viewer.Close() }()
	allowPrivate := t.Admin // only an administrator's target may have a private address
	// Uplink makes background uploads yield to this connection, and delivery measures how far the
	// target is behind.
	dialer := c.delivery.watch(f.opts.Uplink.Watch(fetch.Dialer(allowPrivate)))
	client, err := rtmp.DialTarget(ctx, target, rtmp.Options{Dialer: dialer, TLS: u.Scheme == "rtmps"})
	if err != nil {
		return dialError(err)
	}
	f.connections.Inc()
	defer f.connections.Dec()
	defer context.AfterFunc(ctx, client.PrepareClose)()

	c.client, c.openedAt, c.skipCount = client, time.Now(), c.viewer.Skips()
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
	job      *jobs.Job
	stream   *live.Stream
	viewer   *live.Viewer
	client   *rtmp.Client
	delivery *delivery
	mux      muxer
	privacy  catalog.Privacy // if set, sending stops once the stream is less public than this

	openedAt    time.Time
	init        *media.Init // Init of the latest chunk; nil until media has been sent
	lastMediaAt time.Time
	skipCount   int // the viewer's skip count at the last check
	lastSkipAt  time.Time

	keepsEncoding  bool // show black instead of the break's message
	paused         bool // the stream is on a break
	breakCheckedAt time.Time
	shownCard      encodedCard
	nextCard       chan encodedCard // nil unless a card is being encoded
	encoding       sync.WaitGroup
}

// run sends media until the broadcast ends or the connection fails. It returns nil if the caller
// should reconnect without reporting an error.
func (c *connection) run(ctx context.Context) error {
	defer c.encoding.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.mux.stream = c.job.Stream
	c.mux.send = func(t rtmp.Type, ms uint32, body []byte) error { return c.sendMessage(ctx, t, ms, body) }
	ticker := time.NewTicker(fillInterval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		item, ok, err := c.viewer.Next()
		if errors.Is(err, io.EOF) {
			return errEnded
		}
		if err := c.checkPrivacy(c.job.Stream, c.privacy); err != nil {
			return err
		}
		if !ok && c.init == nil && c.paused { // the connection was opened during a break
			if err := c.beginInBreak(); err != nil {
				return c.preferServerError(err)
			}
		}
		if ok {
			if c.init != nil && item.Restart && !sameCodecs(c.init, item.Init) {
				return nil // servers expect the same tracks for a whole connection
			}
			if err := c.write(ctx, item); err != nil {
				return c.preferServerError(err)
			}
			continue
		}
		select {
		case <-c.viewer.Ready():
		case <-ctx.Done():
		case c.shownCard = <-c.nextCard:
			c.nextCard = nil
		case <-c.client.Done():
			if c.init == nil {
				return nil // the target gave up on a silent source
			}
			return c.preferServerError(c.client.Err())
		case <-ticker.C:
			c.refreshStream(ctx)
			if err := c.fillGap(ctx); err != nil {
				return c.preferServerError(err)
			}
		}
	}
	return nil
}

// sendMessage sends one RTMP message to the target, provided that the job is still authorized.
func (c *connection) sendMessage(ctx context.Context, t rtmp.Type, ms uint32, body []byte) error {
	if err := c.job.Authorize(ctx); err != nil {
		return err
	}
	c.countSent(len(body))
	if err := c.client.Send(t, ms, body); err != nil {
		return err
	}
	c.delivery.wrote(len(body))
	return nil
}

// refreshStream looks the stream up again, in case the node has replaced or lost its copy. The
// lookup also keeps this node relaying the stream.
func (c *connection) refreshStream(ctx context.Context) {
	current, ok := c.streams.Stream(c.job.Stream)
	switch {
	case !ok:
		c.follow(ctx)
	case current != c.stream:
		c.watch(current)
	}
}

// watch subscribes to a stream, and ends any previous subscription. It is called again if the node
// replaces its copy of a relayed stream, which happens after a long outage.
func (c *connection) watch(stream *live.Stream) {
	if c.viewer != nil {
		c.viewer.Close()
	}
	o := live.ViewerOptions{MaxLag: maxLag, MaxBytes: maxQueueBytes}
	if stream.Backlog(maxLag) < maxLag { // less than maxLag of past media exists
		o.Backlog = maxLag // the stream has only just begun, so send it from its start
	}
	c.stream, c.viewer = stream, stream.Watch(o)
	c.skipCount = c.viewer.Skips()
}

// follow asks for the stream to be relayed again, without holding up the still.
func (c *connection) follow(ctx context.Context) {
	if follower, ok := c.streams.(relay.Follower); ok {
		ctx, cancel := context.WithTimeout(ctx, pollInterval)
		defer cancel()
		_, _ = follower.Follow(ctx, c.job.Stream)
	}
}

func (c *connection) write(ctx context.Context, item live.Item) error {
	c.dropWithdrawnKeyframe(ctx)
	c.init, c.paused, c.shownCard = item.Init, false, encodedCard{}
	if err := c.mux.write(item); err != nil {
		return err
	}
	c.lastMediaAt = time.Now()
	c.reportProgress()
	return nil
}

// beginInBreak announces the stream's format, so that fillGap can continue it. It sends no media.
func (c *connection) beginInBreak() error {
	item, ok := lastKeyframe(c.stream)
	if !ok {
		return nil
	}
	c.init, c.lastMediaAt = item.Init, time.Now()
	c.mux.frameCount, c.mux.frameTime = 1, min(item.Chunk.Length(), maxFrameInterval)
	return c.mux.writeHeaders(item.Init)
}

// fillGap sends a still and silence while there is no media, so that the target stays live.
func (c *connection) fillGap(ctx context.Context) error {
	c.dropWithdrawnKeyframe(ctx)
	gap := time.Since(c.lastMediaAt)
	// Look for a break once media has been missing for breakInterval, and then at that interval.
	if min(gap, time.Since(c.breakCheckedAt)) >= breakInterval {
		c.checkBreak(ctx)
	}
	// During a break, the job still counts as running. Otherwise report it as waiting for media,
	// unless the connection has only just opened or is still being reported as slow.
	if c.paused && c.init != nil {
		c.reportProgress()
	} else if gap > idleDelay && time.Since(c.openedAt) > idleDelay && time.Since(c.lastSkipAt) > slowPeriod {
		c.job.Waiting()
	}
	if c.init == nil {
		return nil // no media has been sent yet, so there is nothing to continue
	}
	// Do not start filling during a short gap outside a break. Do not start either if c.viewer has
	// queued media, which may have arrived while this process was stalled.
	isShortGap := !c.paused && gap < fillDelay
	expectsMedia := isShortGap || len(c.viewer.Ready()) > 0
	if !c.mux.filling && expectsMedia {
		return nil
	}
	return c.mux.fill(gap, c.shownCard.still)
}

// checkBreak ends the still of the last keyframe during a break, and starts encoding a card if the
// break's message has changed. After a break, the card remains until the encoder's next keyframe.
func (c *connection) checkBreak(ctx context.Context) {
	var spec cardSpec
	spec.message, c.paused = c.breakMessage(ctx, c.job.Stream)
	c.breakCheckedAt = time.Now()
	if !c.paused {
		return
	}
	c.mux.forgetKeyframe()
	// Only a target that receives video needs a card. If one is being encoded, wait for it first.
	if c.mux.video == nil || c.nextCard != nil {
		return
	}
	video, isH264 := c.mux.video.Codec.(*codec.H264) // cards are encoded only as H.264
	if !isH264 || spec.message == "" || c.keepsEncoding {
		c.shownCard = encodedCard{}
		return
	}
	spec.width, spec.height, spec.frameCount = video.Width(), video.Height(), c.mux.stillFrameCount()
	if spec != c.shownCard.spec {
		result := make(chan encodedCard, 1)
		c.nextCard = result
		c.encoding.Go(func() { result <- encodedCard{spec: spec, still: c.card(ctx, spec)} })
	}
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
