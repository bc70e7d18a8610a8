package whep

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

// At a constant bit rate all Opus packets have the same size, so the output needs no container. A
// container would add latency. The aresample filter replaces undecodable input with silence, so a
// packet's timestamp can be derived by counting packets.
const (
	ffmpegArgs = "-threads 1 -probesize 32 -analyzeduration 0 -f aac -i pipe:0 -map 0:a " +
		"-filter_threads 1 -af aresample=48000:async=1:min_hard_comp=0.01:first_pts=0 -ac 2 " +
		"-c:a libopus -b:a 128k -vbr off -application lowdelay -frame_duration 20 -compression_level 3 " +
		"-flush_packets 1 -f data pipe:1"
	opusDuration   = 20 * time.Millisecond
	opusPacketSize = 128_000 / 8 / 50 // bytes, at 128 kbit/s and 50 packets per second
)

const (
	// maxAudioDrift is how far the sample count may differ from the stream's timestamps before the
	// output is shifted to match.
	maxAudioDrift = 30 * time.Millisecond
	// maxAudioLag is how close the output must get to the input before it is published. Earlier
	// output is dropped, because it is a backlog from while ffmpeg was starting. A receiver would
	// mistake the backlog for jitter and add latency.
	maxAudioLag = 160 * time.Millisecond
	// audioTimeout is how much input ffmpeg may leave unconverted before it counts as stuck.
	audioTimeout = 15 * time.Second
	// stableDuration is how much ffmpeg must have converted to be worth restarting after a failure.
	stableDuration = 2 * time.Second
)

var ffmpegLimits = sandbox.Limits{Memory: 512 << 20, Time: 24 * time.Hour}

// transcoder converts AAC to Opus in a sandboxed ffmpeg.
type transcoder struct {
	codec   media.Codec
	input   chan []byte
	samples int64 // number of samples written to ffmpeg so far
	cancel  context.CancelFunc
	done    chan struct{}
	err     error // set before done is closed

	// These are time.Duration values. The origin is the presentation time of the first sample. The
	// other two measure how much audio has been written to ffmpeg and converted since then.
	origin, written, converted atomic.Int64
}

func startTranscoder(ctx context.Context, s *Server, c media.Codec, publish func(*frame)) *transcoder {
	t := &transcoder{codec: c, input: make(chan []byte, 256), done: make(chan struct{})}
	ctx, t.cancel = context.WithCancel(ctx)
	s.metrics.transcoders.Inc()
	go func() {
		defer close(t.done)
		defer s.metrics.transcoders.Dec()
		t.err = ffmpeg.Run(ctx, s.opts.Sandbox, ffmpeg.Command{
			Args: strings.Fields(ffmpegArgs), Limits: ffmpegLimits, Input: t.input,
			Output: func(out io.Reader) error { return t.read(out, publish) },
		})
	}()
	return t
}

func (t *transcoder) read(out io.Reader, publish func(*frame)) error {
	caughtUp := false
	for at := time.Duration(0); ; at += opusDuration {
		packet := make([]byte, opusPacketSize)
		if _, err := io.ReadFull(out, packet); err != nil {
			return err
		}
		t.converted.Store(int64(at))
		// Drop the output until it has caught up with the input once; see maxAudioLag.
		caughtUp = caughtUp || time.Duration(t.written.Load())-at <= t.maxLag()
		if caughtUp {
			publish(&frame{kind: media.Audio, pts: time.Duration(t.origin.Load()) + at, keyframe: true, payloads: [][]byte{packet}})
		}
	}
}

// maxLag returns maxAudioLag, raised to allow for the long frames of low sample rates.
func (t *transcoder) maxLag() time.Duration {
	frameDuration := time.Duration(t.codec.FrameTicks(1000)) * time.Millisecond // 1000 ticks per second
	return max(maxAudioLag, 4*frameDuration)
}

// write queues a chunk without blocking. The offset is added to the chunk's timestamps to get the
// output's timestamps.
func (t *transcoder) write(c *media.Chunk, offset time.Duration) error {
	select {
	case <-t.done:
		return t.err
	default:
	}
	if len(t.input) == cap(t.input) || time.Duration(t.written.Load()-t.converted.Load()) > audioTimeout {
		return errors.New("ffmpeg is not producing audio")
	}
	// Output timestamps are counted from the origin. Move it if the count has drifted from the stream's.
	origin := offset + c.Start() - media.TicksToDuration(t.samples, c.Timescale)
	if t.samples == 0 || (origin-time.Duration(t.origin.Load())).Abs() > maxAudioDrift {
		t.origin.Store(int64(origin))
	}
	var data []byte
	for s := range c.Samples() {
		b, err := wrapADTS(t.codec, s.Payload)
		if err != nil {
			return err
		}
		data = append(data, b...)
		t.samples += mpeg4audio.SamplesPerAccessUnit
	}
	t.written.Store(int64(media.TicksToDuration(t.samples, c.Timescale)))
	t.input <- data
	return nil
}

func (t *transcoder) wasStable() bool { return time.Duration(t.converted.Load()) >= stableDuration }

func (t *transcoder) stop() {
	t.cancel()
	<-t.done
}

// wrapADTS adds an ADTS header to an AAC frame. For HE-AAC it describes the AAC-LC core, and the
// decoder finds the extensions itself.
func wrapADTS(c media.Codec, sample []byte) ([]byte, error) {
	entry, ok := c.SampleEntry().(*codecs.MPEG4Audio)
	if !ok || entry.Config.FrameLengthFlag {
		// The audio is not AAC, or has frames of 960 samples, which ADTS cannot describe. The error
		// Codec is the Reason for an unsupported codec.
		return nil, Codec
	}
	return mpeg4audio.ADTSPackets{{
		Type: mpeg4audio.ObjectTypeAACLC, SampleRate: entry.Config.SampleRate, ChannelConfig: entry.Config.ChannelConfig, AU: sample,
	}}.Marshal()
}
