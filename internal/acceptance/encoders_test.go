//go:build linux

package acceptance

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"syscall"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/node"
)

// publishFunc publishes a stream until ctx ends or its source is exhausted.
type publishFunc func(ctx context.Context, t *testing.T, n *node.Node, live string) error

// builtinEncoder publishes packets with Shoal's own encoder. It calls source when the encoder
// starts.
func builtinEncoder(source func(t *testing.T) iter.Seq[encoder.Packet]) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		p := &encoder.Publisher{URL: n.PublishURL(live), Source: source(t)}
		return p.Run(ctx)
	}
}

// looped publishes a clip in a loop, with transforms applied.
func looped(name string, transforms ...encoder.Transform) publishFunc {
	return builtinEncoder(func(t *testing.T) iter.Seq[encoder.Packet] { return encoder.Apply(clip(t, name).Loop(), transforms...) })
}

// oldOBS is like looped, but does not repeat extended timestamps, like OBS before late 2024.
func oldOBS(name string, transforms ...encoder.Transform) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		p := &encoder.Publisher{
			URL: n.PublishURL(live), Source: encoder.Apply(clip(t, name).Loop(), transforms...),
			Client: rtmp.Options{ShortType3: true, ChunkSize: 128},
		}
		return p.Run(ctx)
	}
}

// oneTrack is like looped, but sends only one track.
func oneTrack(name string, track encoder.Type) publishFunc {
	return builtinEncoder(func(t *testing.T) iter.Seq[encoder.Packet] { return clip(t, name).Only(track).Loop() })
}

// alternating switches between clips on one connection, like an encoder whose settings change.
func alternating(each time.Duration, names ...string) publishFunc {
	return builtinEncoder(func(t *testing.T) iter.Seq[encoder.Packet] {
		var seqs []iter.Seq[encoder.Packet]
		for range 100 {
			for _, name := range names {
				seqs = append(seqs, encoder.Apply(clip(t, name).Loop(), encoder.Until(each)))
			}
		}
		return encoder.Chain(seqs...)
	})
}

// reconnecting repeatedly drops its connection and reconnects after a pause.
func reconnecting(name string, after, pause time.Duration) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		for {
			p := &encoder.Publisher{
				URL: n.PublishURL(live), Abort: true,
				Source: encoder.Apply(clip(t, name).Loop(), encoder.Until(after)),
			}
			// The test may end while the encoder is reconnecting.
			if err := p.Run(ctx); err != nil && !errors.Is(err, context.Canceled) {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(pause):
			}
		}
	}
}

// takenOver stops sending without closing its connection. A second encoder then takes over with
// another clip.
func takenOver(first, second string, after, silence time.Duration) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		silent, cancel := context.WithCancel(ctx)
		accepted, replaced := make(chan struct{}), make(chan error, 1)
		a := &encoder.Publisher{
			URL:      n.PublishURL(live),
			Source:   encoder.Apply(clip(t, first).Loop(), encoder.Freeze(after, time.Hour, encoder.ClockRan)),
			Accepted: func() { close(accepted) },
		}
		gone := make(chan struct{})
		go func() {
			defer close(gone)
			replaced <- a.Run(silent)
		}()
		defer func() {
			cancel()
			<-gone
		}()
		for _, event := range []<-chan struct{}{accepted, closedAfter(after + silence)} {
			select {
			case <-ctx.Done():
				return nil
			case err := <-replaced:
				return fmt.Errorf("the first encoder exited before the second connected: %w", err)
			case <-event:
			}
		}
		// On a busy machine the first encoder may not have been silent for long enough yet.
		for deadline := time.Now().Add(benchOr(0, 10*time.Second)); ; pause(ctx, 250*time.Millisecond) {
			b := &encoder.Publisher{URL: n.PublishURL(live), Source: clip(t, second).Loop()}
			var refused *rtmp.RefusedError
			if err := b.Run(ctx); !errors.As(err, &refused) || time.Now().After(deadline) {
				return err
			}
		}
	}
}

// closedAfter returns a channel that is closed after d.
func closedAfter(d time.Duration) <-chan struct{} {
	c := make(chan struct{})
	time.AfterFunc(d, func() { close(c) })
	return c
}

// ffmpeg loops a clip with ffmpeg.
func ffmpeg(name string, options ...string) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		p, err := startFFmpeg(t, name, n.PublishURL(live), options...)
		if err != nil {
			return err
		}
		return runUntilDone(ctx, p)
	}
}

func startFFmpeg(t *testing.T, name, to string, options ...string) (*program, error) {
	path, err := clipFile(t, clip(t, name))
	if err != nil {
		return nil, err
	}
	args := append([]string{"-v", "error", "-nostdin", "-re", "-stream_loop", "-1", "-i", path, "-c", "copy"}, options...)
	return startProcess(t, nil, "ffmpeg", append(args, "-f", "flv", to)...)
}

// gstreamer encodes a test pattern with GStreamer and publishes it with one of its two RTMP sinks.
func gstreamer(sink string) publishFunc {
	return func(ctx context.Context, t *testing.T, n *node.Node, live string) error {
		p, err := startGStreamer(t, sink, n.PublishURL(live))
		if err != nil {
			return err
		}
		return runUntilDone(ctx, p)
	}
}

func startGStreamer(t *testing.T, sink, to string) (*program, error) {
	return startProcess(t, nil, "gst-launch-1.0", "-e",
		"videotestsrc", "is-live=true", "pattern=ball", "!", "video/x-raw,width=320,height=180,framerate=25/1", "!",
		"x264enc", "speed-preset=ultrafast", "tune=zerolatency", "bitrate=300", "key-int-max=50", "threads=1", "!", "h264parse", "!", "queue", "!", "m.",
		"audiotestsrc", "is-live=true", "wave=ticks", "!", "audio/x-raw,rate=48000,channels=2", "!",
		"voaacenc", "bitrate=96000", "!", "aacparse", "!", "queue", "!", "m.",
		"flvmux", "name=m", "streamable=true", "!", sink, "location="+to)
}

// runUntilDone stops p cleanly when ctx ends. It returns an error if p exits earlier.
func runUntilDone(ctx context.Context, p *program) error {
	select {
	case <-ctx.Done():
		return p.stop(syscall.SIGINT)
	case <-p.ended:
		return errors.Join(fmt.Errorf("%s exited early: %s", p.cmd.Args[0], p.output()), p.err)
	}
}
