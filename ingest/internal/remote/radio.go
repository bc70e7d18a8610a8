package remote

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"regexp"
	"strconv"
	"time"

	"shoal/ingest"
	"shoal/ingest/icecast"
	"shoal/ingest/limit"
	"shoal/internal/sys/retry"
)

const (
	// radioDelay is added to the buffer that the server's initial burst provides.
	radioDelay = 2 * time.Second
	// maxQueuedFrames holds about 45 s of audio.
	maxQueuedFrames = 2048
	// burstTimeout limits how long after a reconnect frames are skipped as repeats of earlier
	// audio. Silent frames are all equal, so without a limit a silent stream would be skipped
	// forever.
	burstTimeout = 5 * time.Second
	// maxRadioBitRate bounds all input, including whatever is not audio.
	maxRadioBitRate = 10_000_000
)

// radioReader reads an Icecast or SHOUTcast stream, and joins its connections on one clock.
type radioReader struct {
	source *Source
	stream *audioStream
	queue  *queue

	lastMicros, frameMicros int64 // the last frame's time and duration
	lastFrameAt             time.Time
}

func newRadioReader(s *Source, stream *audioStream) *radioReader {
	return &radioReader{source: s, stream: stream, queue: newQueue(maxQueuedFrames), lastFrameAt: time.Now()}
}

func (r *radioReader) output() *queue { return r.queue }

func (r *radioReader) read(ctx context.Context) error {
	// Radio has no segments. Reserving for a segment of size 0 covers just the smallest queue.
	if err := r.source.client.memory.grow(segmentFile, 0); err != nil {
		r.stream.close()
		return err
	}
	_ = r.put(ctx, event{announcement: &ingest.Announcement{Audio: true}})
	err := r.readStream(ctx, r.stream)
	// Reconnect after temporary errors, until there has been no audio for too long.
	for isTemporary(err) && time.Since(r.lastFrameAt) < radioDelay+offlineDelay && retry.Sleep(ctx, retryDelay) == nil {
		var t target
		t, err = r.source.resolve(ctx)
		if t.audio != nil {
			err = r.readStream(ctx, t.audio)
		}
	}
	return cmp.Or(err, ErrOffline)
}

// put queues an event for the pacer, which should play it radioDelay from now. The pacer changes
// its speed only if playback is further from that time than early and late allow.
func (r *radioReader) put(ctx context.Context, e event) error {
	s := schedule{due: time.Now().Add(radioDelay), early: radioDelay / 2, late: maxBacklog}
	return r.queue.put(ctx, batch{schedule: s, events: []event{e}})
}

// readStream reads one connection until it fails.
func (r *radioReader) readStream(ctx context.Context, stream *audioStream) error {
	defer stream.close()
	o := icecast.DemuxOptions{Converter: r.source.opts.Converter, Sandbox: r.source.opts.Sandbox}
	if r.source.opts.Format != nil {
		o.Format = r.source.opts.Format(ctx)
	}
	o.SetTitle = func(title string) {
		_ = r.put(ctx, event{title: new(cleanTitle(title))})
	}
	// A server starts each connection with its last few seconds of audio. After a reconnect, skip
	// those frames until the first one that has not been read before.
	began, repeating := time.Now(), true
	o.Skip = func(data []byte) bool {
		repeating = repeating && time.Since(began) < burstTimeout && r.source.frames.contains(data)
		if !repeating {
			r.source.frames.add(data)
		}
		return repeating
	}
	// Each connection's timestamps start at 0. Convert them to microseconds, and shift them to
	// follow the last frame of the previous connection.
	start := r.lastMicros + r.frameMicros
	o.Packet = func(p ingest.Packet) error {
		rate := int64(p.Timescale)
		// Whole seconds and the remainder are converted separately, so that the product cannot
		// overflow.
		micros := start + p.DTS/rate*1e6 + p.DTS%rate*1e6/rate
		p.Timescale, p.DTS, p.PTS = 1e6, micros, micros
		if p.Data != nil {
			r.lastMicros, r.frameMicros, r.lastFrameAt = micros, micros-r.lastMicros, time.Now()
		}
		return r.put(ctx, packetEvent(p))
	}

	meter := limit.NewMeter(maxRadioBitRate)
	var body io.Reader = readerFunc(func(p []byte) (int, error) {
		n, err := stream.body.Read(p)
		if err = cmp.Or(err, meter.WaitN(ctx, n)); err != nil {
			err = networkError(err)
		}
		return n, err
	})
	if interval, _ := strconv.Atoi(stream.header.Get("Icy-Metaint")); interval > 0 {
		body = &icyReader{in: body, interval: interval, left: interval, setTitle: o.SetTitle}
	}
	return cmp.Or(formatError(icecast.Demux(ctx, body, o)), errClosed)
}

// streamTitle allows for apostrophes and semicolons in a title, which servers do not escape.
var streamTitle = regexp.MustCompile(`(?s)StreamTitle='(.*?)'(?:;\w+=|;?\s*$)`)

// icyReader removes the metadata that follow every interval bytes of audio: a length in units of 16
// bytes, and a text.
type icyReader struct {
	in             io.Reader
	interval, left int // left counts the bytes of audio before the next metadata
	setTitle       func(string)
	block          [255 * 16]byte
	title          string
}

func (r *icyReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		if _, err := io.ReadFull(r.in, r.block[:1]); err != nil {
			return 0, err
		}
		block := r.block[:16*int(r.block[0])]
		if _, err := io.ReadFull(r.in, block); err != nil {
			return 0, err
		}
		if m := streamTitle.FindStringSubmatch(string(bytes.TrimRight(block, "\x00"))); m != nil && m[1] != r.title {
			r.title = m[1]
			r.setTitle(r.title)
		}
		r.left = r.interval
	}
	n, err := r.in.Read(p[:min(len(p), r.left)])
	r.left -= n
	return n, err
}
