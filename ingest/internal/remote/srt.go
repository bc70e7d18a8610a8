package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"shoal/ingest"
	"shoal/ingest/mpegts"
	"shoal/ingest/srt"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// runSRT calls an SRT listener. SRT delivers in real time, so it needs no pacer.
func (s *Source) runSRT(ctx context.Context, sink Sink) error {
	udp, err := s.client.dialer.dial(ctx, "udp", s.opts.URL.Host)
	if err != nil {
		return networkError(err)
	}
	o := parseSRTQuery(s.opts.URL.RawQuery)
	o.Passphrase = cmp.Or(s.opts.Password, o.Passphrase)
	stream, err := srt.Call(ctx, udp.(*net.UDPConn), o)
	switch {
	case errors.Is(err, srt.ErrNoStream):
		return ErrOffline
	case errors.Is(err, srt.ErrDenied):
		return jobs.NewError(reasonDenied, err)
	case err != nil:
		return jobs.NewError(reasonUnreachable, err)
	}
	defer stream.Close()
	// Reading stops by itself when ctx ends. Demux gets a context that is not canceled, so that its
	// audio conversion can finish the data that has already arrived.
	err = mpegts.Demux(context.WithoutCancel(ctx), stream, &keyframeGate{Sink: sink}, s.opts.Converter)
	if _, ok := errors.AsType[*mpegts.Error](err); ok {
		return formatError(err)
	}
	// A listener also closes the connection when it restarts, so that does not end the broadcast.
	return cmp.Or(err, ErrOffline)
}

// keyframeTimeout ends the wait for video that was announced.
const keyframeTimeout = 10 * time.Second

// keyframeGate drops all media until video can be decoded, or until keyframeTimeout has passed. An
// SRT connection starts at an arbitrary point of the stream, usually between two keyframes. Without
// the gate, the broadcast would start with audio alone, and players would reload when the video
// follows.
type keyframeGate struct {
	Sink
	open       bool
	since      time.Time      // of the last announcement, from which keyframeTimeout counts
	audioCodec *ingest.Packet // a codec declaration that arrived while the gate was closed
}

func (g *keyframeGate) Announce(a ingest.Announcement) {
	g.open = g.open || !a.Video // without video, there is nothing to wait for
	g.since = time.Now()
	g.Sink.Announce(a)
}

// Packet drops packets while the gate is closed. It keeps the audio's codec declaration, and sends
// it first when the gate opens.
func (g *keyframeGate) Packet(p ingest.Packet) error {
	startsVideo := !g.open && p.Kind == media.Video && (p.Codec != nil || hasH264Parameters(p.Data))
	g.open = g.open || time.Since(g.since) > keyframeTimeout || startsVideo
	if !g.open {
		if p.Codec != nil {
			g.audioCodec = new(p)
		}
		return nil
	}
	if declaration := g.audioCodec; declaration != nil {
		g.audioCodec, declaration.Arrival = nil, p.Arrival
		if err := g.Sink.Packet(*declaration); err != nil {
			return err
		}
	}
	return g.Sink.Packet(p)
}

func hasH264Parameters(frame []byte) bool {
	var framer codec.H264Framer
	return framer.Parameters(framer.Reframe(bytes.Clone(frame))) != nil
}

// parseSRTQuery reads the options in an srt:// URL. Unlike in a form, "+" and ";" are plain text.
func parseSRTQuery(query string) (o srt.CallOptions) {
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if plain, err := url.PathUnescape(value); err == nil {
			value = plain
		}
		switch strings.ToLower(name) {
		case "streamid", "srt_streamid":
			o.StreamID = value
		case "passphrase":
			o.Passphrase = value
		case "latency", "rcvlatency":
			n, _ := strconv.ParseUint(value, 10, 32)
			o.Latency = time.Duration(n) * time.Millisecond
			if n >= 20_000 { // ffmpeg and OBS count microseconds
				o.Latency /= 1000
			}
		}
	}
	return o
}
