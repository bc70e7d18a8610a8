package icecast

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	// converterQueueLength is the capacity of ffmpeg's input queue, which gets one entry per
	// sendInterval. It holds a minute of audio, because ffmpeg's first start on a board is slow.
	converterQueueLength = 120
	finishTimeout        = 2 * time.Second
)

var (
	converterLimits = sandbox.Limits{Memory: 512 << 20, Time: ffmpeg.NoTimeLimit}
	errConversion   = errors.New("audio conversion failed")
)

// converter turns a source's audio into a feed's format with a sandboxed ffmpeg. It restarts ffmpeg
// if the process exits. The caller must call finish or stop once.
type converter struct {
	server   *Server
	ctx      context.Context
	cancel   context.CancelFunc
	framer   *audiopipe.Framer
	args     []string
	restarts ffmpeg.Restarter

	// These fields belong to the current ffmpeg process.
	input chan []byte
	done  chan struct{}
	err   error // set before done is closed

	unsent []byte // input buffered until the next flush

	mu     sync.Mutex
	output []convertedFrame
}

type convertedFrame struct {
	data     []byte
	duration time.Duration
}

// startConverter starts converting from a source codec to a target format. It fails if the codec is
// unsupported or maxConversions processes are already running.
func startConverter(s *Server, from media.Codec, to mpegaudio.Format) (*converter, error) {
	framer, err := audiopipe.NewFramer(from)
	if err != nil {
		return nil, err
	}
	c := &converter{server: s, framer: framer}
	select {
	case s.conversions <- struct{}{}:
	default:
		return nil, fmt.Errorf("the server is already converting %d streams", maxConversions)
	}
	s.metrics.conversions.Inc()
	c.args = converterArgs(framer.Demuxer, to)
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	c.start()
	return c, nil
}

func (c *converter) start() {
	c.input, c.done = make(chan []byte, converterQueueLength), make(chan struct{})
	c.input <- c.framer.Header
	go func() {
		defer close(c.done)
		c.err = c.restarts.Run(c.ctx, c.server.opts.Sandbox, ffmpeg.Command{
			Args: c.args, Limits: converterLimits, Input: c.input, Output: c.read,
		})
	}()
}

// converterArgs returns ffmpeg's arguments. The bit rate is 64 kbit/s per channel, and half of that
// at low sample rates. Probing is minimal and each packet is flushed, to keep the latency low.
func converterArgs(demuxer string, to mpegaudio.Format) []string {
	encoder := "libmp3lame -compression_level 7 -id3v2_version 0 -write_xing 0 -f mp3"
	if to.Codec == mpegaudio.AAC {
		encoder = "aac -aac_coder fast -f adts"
	}
	kbps := 64 * to.Channels
	if to.SampleRate < 32000 {
		kbps /= 2
	}
	return strings.Fields(fmt.Sprintf(
		"-threads 1 -probesize 32 -analyzeduration 0 -f %s -i pipe:0 -filter_threads 1 "+
			"-ar %d -ac %d -b:a %dk -flush_packets 1 -c:a %s pipe:1",
		demuxer, to.SampleRate, to.Channels, kbps, encoder))
}

// read collects the frames of ffmpeg's output for takeFrames, until the output ends.
func (c *converter) read(r io.Reader) error {
	frames := mpegaudio.NewReader(r)
	for {
		h, data, err := frames.Next()
		if err != nil {
			return err
		}
		c.mu.Lock()
		c.output = append(c.output, convertedFrame{data, media.TicksToDuration(int64(h.Samples), uint32(h.SampleRate))})
		c.mu.Unlock()
	}
}

// add buffers a chunk until the next flush.
func (c *converter) add(chunk *media.Chunk) {
	for sample := range chunk.Samples() {
		c.unsent = c.framer.Append(c.unsent, sample.Payload)
	}
}

// flush passes the buffered chunks to ffmpeg without blocking. If ffmpeg has exited, flush first
// restarts it. It fails if no restart is allowed, or if the input queue is full.
func (c *converter) flush() error {
	select {
	case <-c.done:
		if !c.restarts.ShouldRestart(c.ctx) {
			return fmt.Errorf("%w: %w", errConversion, c.err)
		}
		c.start()
	default:
	}
	if len(c.unsent) == 0 {
		return nil
	}
	select {
	case c.input <- c.unsent:
		c.unsent = nil
		return nil
	default:
		return fmt.Errorf("%w: ffmpeg stopped reading its input", errConversion)
	}
}

// takeFrames returns the frames that ffmpeg has produced since the last call.
func (c *converter) takeFrames() []convertedFrame {
	c.mu.Lock()
	defer c.mu.Unlock()
	frames := c.output
	c.output = nil
	return frames
}

// finish gives ffmpeg finishTimeout to convert the remaining input, and stops it.
func (c *converter) finish() {
	_ = c.flush() // a failure loses only the end of the old source's audio
	close(c.input)
	select {
	case <-c.done:
	case <-time.After(finishTimeout):
	}
	c.stop()
}

func (c *converter) stop() {
	c.cancel()
	<-c.done
	c.server.metrics.conversions.Dec()
	<-c.server.conversions // frees the slot that startConverter took
}
