package mixer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

// At a constant bit rate all packets have the same size, so the output needs no container. A run's
// audio is gapless and aresample replaces what cannot be decoded, so counting packets gives their times.
const (
	inputArgs  = "-threads 1 -probesize 32 -analyzeduration 0 -f"
	outputArgs = "-i pipe:0 -map 0:a -filter_threads 1 -af aresample=48000:async=1:min_hard_comp=0.01:first_pts=0 -ac 2 " +
		"-c:a libopus -b:a 64k -vbr off -application lowdelay -frame_duration 20 -compression_level 3 -flush_packets 1 -f data pipe:1"
	packetSize = 64_000 / 8 / 50 // bytes in 20 ms at 64 kbit/s
)

const (
	// maxHeldBack is how much of its input ffmpeg may keep until more follows.
	maxHeldBack = 250 * time.Millisecond
	// stallTimeout is how long ffmpeg may produce nothing although it has input.
	stallTimeout = 8 * time.Second
)

var (
	ffmpegLimits = sandbox.Limits{Memory: 512 << 20, Time: 24 * time.Hour}
	errStalled   = errors.New("ffmpeg is not producing audio")
)

// conversion is an ffmpeg process that converts one run's audio, from some segment on.
type conversion struct {
	framer *audiopipe.Framer
	input  chan []byte
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed

	segment    uint64 // the next part to feed
	part       int
	hasInput   bool
	start, end time.Duration // media times of the input so far

	checkedEnd time.Duration // convertedEnd at the latest hasReached
	workedAt   time.Duration // the uptime when ffmpeg had last advanced, or had nothing to do

	mu     sync.Mutex
	output frames // their times count from the start of the input
}

func startConversion(ctx context.Context, box *sandbox.Sandbox, first *media.Segment, now instant) (*conversion, error) {
	framer, err := audiopipe.NewFramer(first.Init.Track(media.Audio).Codec)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	c := &conversion{
		framer:   framer,
		input:    make(chan []byte, 256),
		cancel:   cancel,
		done:     make(chan struct{}),
		segment:  first.Number,
		workedAt: now.uptime,
	}
	args := strings.Fields(inputArgs + " " + framer.Demuxer + " " + outputArgs)
	go func() {
		defer close(c.done)
		err := ffmpeg.Run(ctx, box, ffmpeg.Command{Args: args, Limits: ffmpegLimits, Input: c.input, Output: c.read})
		c.err = cmp.Or(err, errStalled) // a clean exit also ends the audio
	}()
	return c, nil
}

func (c *conversion) read(out io.Reader) error {
	for start := time.Duration(0); ; start += frameDuration {
		packet := make([]byte, packetSize)
		if _, err := io.ReadFull(out, packet); err != nil {
			return err
		}
		c.mu.Lock()
		c.output = append(c.output, frame{start: start, ticks: stereo.FrameTicks(opusRate), data: packet})
		c.mu.Unlock()
	}
}

// feed queues the run's new parts without blocking. It stops at audio that the run lacks.
func (c *conversion) feed(r *run) {
	for len(c.input) < cap(c.input) {
		i, isKnown := r.search(c.segment)
		if !isKnown || !r.hasAudio(r.segments[i].Segment) {
			return
		}
		switch s := r.segments[i]; {
		case c.part < len(s.Parts):
			c.feedPart(s.Parts[c.part])
			c.part++
		case s.Complete:
			c.segment, c.part = c.segment+1, 0
		default:
			return
		}
	}
}

func (c *conversion) feedPart(p *media.Part) {
	var data []byte
	for _, chunk := range p.Chunks {
		if !c.hasInput {
			c.hasInput, c.start = true, chunk.Start()
		}
		c.end = chunk.Start() + chunk.Length()
		for sample := range chunk.Samples() {
			data = c.framer.Append(data, sample.Payload)
		}
	}
	if len(data) > 0 {
		c.input <- data
	}
}

// convertedEnd returns the media time at which the output ends.
func (c *conversion) convertedEnd() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.output) == 0 {
		return c.start
	}
	return c.start + c.output[len(c.output)-1].end()
}

// hasReached reports whether no more packets can be expected before a media time. That is so
// if the output has passed that time, or if ffmpeg has converted all of its input except what it
// may hold back. hasReached fails if ffmpeg has exited or stalled.
func (c *conversion) hasReached(to time.Duration, now instant) (bool, error) {
	if c.hasExited() {
		return false, c.err
	}
	end := c.convertedEnd()
	hasReached := end >= min(to, c.end-maxHeldBack)
	if hasReached || end > c.checkedEnd {
		c.checkedEnd, c.workedAt = end, now.uptime
	}
	if now.uptime-c.workedAt > stallTimeout {
		return false, errStalled
	}
	return hasReached, nil
}

func (c *conversion) hasExited() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// forgetBefore drops the packets that start before a media time.
func (c *conversion) forgetBefore(t time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The last packet stays, for convertedEnd.
	for len(c.output) > 1 && c.start+c.output[0].start < t {
		c.output = c.output[1:]
	}
}

// framesBetween returns the packets that start between two media times.
func (c *conversion) framesBetween(from, to time.Duration) (between frames) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.output {
		f.start += c.start
		if f.start >= from && f.start < to {
			between = append(between, f)
		}
	}
	return between
}

// stop ends the process.
func (c *conversion) stop() {
	c.cancel()
	<-c.done
}
