// Package convert turns audio that players cannot decode into AAC, using a sandboxed ffmpeg.
//
// A Stream delivers its output synchronously, during the source's calls to its methods. The source
// can therefore pass it straight to its ingest.Session.
//
// If ffmpeg exits, the Stream starts a new process. The audio that the old process had not
// converted is lost.
package convert

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	// OutputRate is the default sample rate of the AAC output in Hz, and the timescale of its packets.
	// The input rate is not kept, because at G.711's 8 kHz an AAC frame would last 128 ms.
	OutputRate = 48000

	frameSamples = mpeg4audio.SamplesPerAccessUnit
	// inputQueueLength holds 5 s of 20 ms packets while ffmpeg starts. Raw samples can come in much
	// shorter packets, so their queue holds up to rawQueueLength packets, limited to
	// rawQueueDuration of audio.
	inputQueueLength, rawQueueLength = 256, 2048
	rawQueueDuration                 = 5 * time.Second
	// outputQueueLength holds 11 s of frames, more than a source sends between two writes.
	outputQueueLength = 512
	// stallTimeout is how long ffmpeg may refuse input, or take to finish. Its first start on a
	// board can take that long.
	stallTimeout = time.Minute
)

var (
	ffmpegLimits = sandbox.Limits{Memory: 512 << 20, Time: ffmpeg.NoTimeLimit}
	errStalled   = errors.New("convert audio: ffmpeg stopped reading its input")
)

// Input describes the source's audio.
type Input struct {
	// Format is "mulaw", "alaw", "s16be", "s16le", "s24be" or "u8" for interleaved samples, "mp3"
	// (which includes MP2), "ac3", "eac3" or "aac" (ADTS) for frames, or "ogg" for an Ogg stream,
	// which may be chained.
	Format string
	// SampleRate in Hz and Channels are ignored for Ogg, which is always converted to stereo.
	SampleRate, Channels int
}

// Output describes the AAC-LC that a Stream produces.
type Output struct {
	SampleRate int // in Hz, and the timescale of the packets
	Channels   int // 1 or 2
}

// codec returns the output's codec parameters.
func (out Output) codec() (*codec.AAC, error) {
	config, err := mpeg4audio.AudioSpecificConfig{
		Type:          mpeg4audio.ObjectTypeAACLC,
		SampleRate:    out.SampleRate,
		ChannelConfig: uint8(out.Channels),
	}.Marshal()
	if err != nil {
		return nil, fmt.Errorf("describe the converted audio: %w", err)
	}
	return codec.ParseAAC(config)
}

// isRaw reports whether the input is uncompressed samples.
func (in Input) isRaw() bool { return silentSamples[in.Format] != nil }

// Converter starts conversions. It is safe for concurrent use.
type Converter struct{ sandbox *sandbox.Sandbox }

// New returns a Converter that runs ffmpeg in box.
func New(box *sandbox.Sandbox) *Converter { return &Converter{box} }

// Stream is one conversion. Its methods must not be called concurrently.
type Stream struct {
	// Header holds data that a restarted ffmpeg must read before the next Write. An example is the
	// header pages of the current logical stream in a chained Ogg stream.
	Header []byte

	ctx            context.Context
	cancel         context.CancelFunc
	sandbox        *sandbox.Sandbox
	args           []string
	restarts       ffmpeg.Restarter
	emit           func(ingest.Packet)
	codec          media.Codec
	declared       bool        // the codec has been emitted
	clock          sampleClock // puts the input's timestamps back on the output; ffmpeg never sees them
	position       int64       // index of the next output sample
	lastInputPTS   int64       // timestamp of the last input, at the output's rate
	queueFullSince time.Time   // when the input queue became full, or zero
	closed         bool

	// State of the current ffmpeg process.
	input  chan []byte
	output chan []byte // closed when ffmpeg has exited
	err    error       // set before output is closed
	primed bool        // the first frame, which only primes the encoder, has been skipped
}

// Start begins a conversion without waiting for ffmpeg. The caller must close the Stream. The emit
// function receives the codec parameters and then the frames. Without ffmpeg, the error wraps
// ffmpeg.ErrNotInstalled.
func (c *Converter) Start(ctx context.Context, in Input, emit func(ingest.Packet)) (*Stream, error) {
	if in.Format == "ogg" {
		in.SampleRate, in.Channels = OutputRate, 2
	}
	return c.StartTo(ctx, in, Output{SampleRate: OutputRate, Channels: min(in.Channels, 2)}, emit)
}

// StartTo is like Start, for audio that must match other audio.
func (c *Converter) StartTo(ctx context.Context, in Input, out Output, emit func(ingest.Packet)) (*Stream, error) {
	if !in.isRaw() && !slices.Contains([]string{"mp3", "ac3", "eac3", "aac", "ogg"}, in.Format) {
		return nil, fmt.Errorf("unsupported audio format %q", in.Format)
	}
	if in.SampleRate < 4000 || in.SampleRate > 192000 || in.Channels < 1 || in.Channels > 8 {
		return nil, fmt.Errorf("unsupported audio with %d channels at %d Hz", in.Channels, in.SampleRate)
	}
	if err := ffmpeg.Check(); err != nil {
		return nil, fmt.Errorf("this audio must be converted to AAC, but %w", err)
	}
	aac, err := out.codec()
	if err != nil {
		return nil, err
	}
	s := &Stream{sandbox: c.sandbox, args: ffmpegArgs(in, out), emit: emit, codec: aac, clock: newClock(in, out)}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.startFFmpeg()
	return s, nil
}

// Codec returns the parameters of the output.
func (s *Stream) Codec() media.Codec { return s.codec }

func (s *Stream) startFFmpeg() {
	size := inputQueueLength
	if len(s.clock.silence) > 0 { // only raw formats have a silent sample
		size = rawQueueLength
	}
	s.input = make(chan []byte, size)
	s.output = make(chan []byte, outputQueueLength)
	s.primed = false
	go func() {
		defer close(s.output)
		s.err = s.restarts.Run(s.ctx, s.sandbox, ffmpeg.Command{Args: s.args, Limits: ffmpegLimits, Input: s.input, Output: s.readFrames})
	}()
}

// restart starts a new ffmpeg process after the previous one has exited. If ffmpeg should not be
// restarted, restart returns the exit error.
func (s *Stream) restart() error {
	if !s.restarts.ShouldRestart(s.ctx) {
		return s.exitError()
	}
	// The clock has anchors (pairs of a sample position and its timestamp) only if the input has
	// timestamps.
	if len(s.clock.anchors) > 0 {
		// The clock has counted samples that the old process never converted. Reset it, so that it
		// counts from the next input's timestamp.
		s.clock.anchors, s.clock.writtenSamples, s.position = nil, 0, 0
	}
	s.startFFmpeg()
	if len(s.Header) > 0 {
		s.input <- bytes.Clone(s.Header)
	}
	return nil
}

func ffmpegArgs(in Input, out Output) []string {
	args := []string{"-threads", "1", "-probesize", "32", "-analyzeduration", "0", "-f", in.Format}
	filter := "anull"
	if in.isRaw() {
		args = append(args, "-ar", strconv.Itoa(in.SampleRate), "-ac", strconv.Itoa(in.Channels))
	} else if in.Format != "ogg" {
		filter = "aresample=async=1:min_hard_comp=0.01" // silence in place of corrupt frames
	}
	kbps := 80 * out.Channels
	if min(in.SampleRate, out.SampleRate) <= 16000 {
		kbps = 32 * out.Channels
	}
	return append(args, strings.Fields(fmt.Sprintf(
		"-i pipe:0 -map 0:a:0 -filter_threads 1 -af %s -ar %d -ac %d -c:a aac -aac_coder fast -b:a %dk -flush_packets 1 -f adts pipe:1",
		filter, out.SampleRate, out.Channels, kbps))...)
}

func (s *Stream) readFrames(r io.Reader) error {
	frames := bufio.NewScanner(r)
	frames.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		frame, rest, err := codec.CutADTS(data)
		if err != nil {
			return 0, nil, nil // incomplete; the scanner limits how much it buffers
		}
		return len(data) - len(rest), frame, nil
	})
	for frames.Scan() {
		select {
		case s.output <- bytes.Clone(frames.Bytes()):
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
	}
	return frames.Err()
}

// Write converts the next bytes of an input that has no timestamps. The output starts at time 0.
// Write blocks while ffmpeg is behind.
func (s *Stream) Write(p []byte) (int, error) {
	if err := s.emitReady(); err != nil {
		return 0, err
	}
	data := bytes.Clone(p)
	for timeout := time.After(stallTimeout); ; {
		select {
		case s.input <- data:
			return len(p), nil
		case frame, ok := <-s.output:
			if ok {
				s.emitFrame(frame)
			} else if err := s.restart(); err != nil {
				return 0, err
			}
		case <-timeout:
			return 0, errStalled
		}
	}
}

// WriteSamples converts raw samples that start at pts, in units of 1/SampleRate s on the session's
// clock. Lost packets become silence, so the output stays on that clock. WriteSamples never blocks,
// because that would delay the source's video: it drops samples if ffmpeg is seconds behind.
func (s *Stream) WriteSamples(pts int64, samples []byte) error {
	bytesPerSample := max(len(s.clock.silence), 1) // silence holds one sample of every channel
	sampleCount := int64(len(samples) / bytesPerSample)
	// gap is the number of samples that are missing before pts.
	if gap := s.clock.gap(pts); gap > s.clock.sampleCount(maxJitter) {
		sampleCount += gap // align queues this much silence with the samples
	}
	// Limit the queue to as many packets of this length as fit into rawQueueDuration.
	maxPackets := s.clock.sampleCount(rawQueueDuration) / max(sampleCount, 1)
	// The limit is never below inputQueueLength packets, and never above the channel's capacity, so
	// that sending to the channel cannot block.
	limit := int(min(max(maxPackets, inputQueueLength), int64(cap(s.input))))
	return s.enqueue(pts, limit, func() []byte { return s.clock.align(pts, samples) })
}

// WriteFrame is like WriteSamples for one compressed frame, which decodes to the given number of
// samples per channel.
func (s *Stream) WriteFrame(pts int64, samples int, frame []byte) error {
	return s.enqueue(pts, inputQueueLength, func() []byte {
		if !s.clock.recordFrame(pts, int64(samples)) {
			return nil
		}
		return bytes.Clone(frame)
	})
}

// enqueue calls the given function and queues its result for ffmpeg. If the queue has already
// reached the limit, the input is dropped and the function is not called. It returns errStalled
// once the queue has been full for stallTimeout. Otherwise it also emits the frames that ffmpeg has
// finished.
func (s *Stream) enqueue(pts int64, limit int, prepare func() []byte) error {
	if s.closed {
		return io.ErrClosedPipe
	}
	s.lastInputPTS = s.clock.toOutput(pts)
	if len(s.input) < limit {
		s.queueFullSince = time.Time{}
		if data := prepare(); len(data) > 0 {
			s.input <- data
		}
	} else if s.queueFullSince.IsZero() {
		s.queueFullSince = time.Now()
	} else if time.Since(s.queueFullSince) > stallTimeout {
		return errStalled
	}
	return s.emitReady()
}

// Close emits the remaining frames and stops ffmpeg. Call it before closing the session.
func (s *Stream) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	defer s.cancel()
	// Kill ffmpeg if it has not finished within stallTimeout.
	defer time.AfterFunc(stallTimeout, s.cancel).Stop()
	close(s.input)
	neverWritten := !s.declared // the first write declares the codec
	if neverWritten {
		s.cancel() // do not wait for ffmpeg to start
	}
	for frame := range s.output {
		s.emitFrame(frame)
	}
	if s.err != nil && !neverWritten {
		return s.exitError()
	}
	return nil
}

// emitReady emits the frames that ffmpeg has finished.
func (s *Stream) emitReady() error {
	if s.closed {
		return io.ErrClosedPipe
	}
	if !s.declared {
		// Declare the codec before ffmpeg's first output, so that the broadcast starts with an
		// audio track.
		s.send(ingest.Packet{Codec: s.codec}, 0)
		s.declared = true
	}
	for {
		select {
		case frame, ok := <-s.output:
			if !ok {
				return s.restart()
			}
			s.emitFrame(frame)
		default:
			return nil
		}
	}
}

// emitFrame passes on one AAC frame from ffmpeg. It drops the first frame of each ffmpeg process,
// which holds the encoder's start-up delay instead of the source's audio.
func (s *Stream) emitFrame(frame []byte) {
	if s.primed {
		s.send(ingest.Packet{Data: frame}, s.position)
		s.position += frameSamples
	}
	s.primed = true
}

func (s *Stream) send(p ingest.Packet, position int64) {
	p.Kind, p.Arrival, p.Timescale = media.Audio, time.Now(), uint32(s.clock.outputRate)
	p.DTS = s.clock.timestamp(position)
	p.PTS = p.DTS
	// Delay is how far the converter's input is ahead of this packet.
	p.Delay = media.TicksToDuration(max(s.lastInputPTS-p.DTS, 0), p.Timescale)
	s.emit(p)
}

func (s *Stream) exitError() error {
	if s.err == nil {
		return errors.New("convert audio: ffmpeg found no more audio in the stream")
	}
	return fmt.Errorf("convert audio: %w", s.err)
}
