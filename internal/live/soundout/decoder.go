package soundout

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/internal/sys/alsa"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	// queueLength is the number of chunks that may wait for ffmpeg, about a minute of audio. That
	// much is needed because ffmpeg's first start on a single-board computer is slow.
	queueLength  = 1024
	flushTimeout = 5 * time.Second
)

var (
	errDecoderStalled = errors.New("ffmpeg stopped reading the stream's audio")
	errDecoderExited  = errors.New("ffmpeg could not decode the stream's audio")
)

// decoder is an ffmpeg process that decodes one codec into a buffer. It has no access to the card.
type decoder struct {
	codec  media.Codec
	framer *audiopipe.Framer
	input  chan []byte
	kill   context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// startDecoder starts ffmpeg. The caller must close the decoder.
func startDecoder(ctx context.Context, box *sandbox.Sandbox, c media.Codec, out *buffer) (*decoder, error) {
	framer, err := audiopipe.NewFramer(c)
	if err != nil {
		return nil, err
	}
	d := &decoder{codec: c, framer: framer, input: make(chan []byte, queueLength), done: make(chan struct{})}
	d.input <- framer.Header
	ctx, d.kill = context.WithCancel(ctx)
	args := fmt.Sprintf("-threads 1 -probesize 32 -analyzeduration 0 -f %s -i pipe:0 "+
		"-filter_threads 1 -ar %d -ac 2 -flush_packets 1 -f s16le pipe:1", framer.Demuxer, out.rate)
	go func() {
		defer close(d.done)
		d.err = ffmpeg.Run(ctx, box, ffmpeg.Command{
			Args:   strings.Fields(args),
			Limits: sandbox.Limits{Memory: 512 << 20, Time: ffmpeg.NoTimeLimit},
			Input:  d.input,
			Output: func(r io.Reader) error { return copyFrames(out, r) },
		})
	}()
	return d, nil
}

// write queues a chunk without blocking.
func (d *decoder) write(chunk *media.Chunk) error {
	var data []byte
	for sample := range chunk.Samples() {
		data = d.framer.Append(data, sample.Payload)
	}
	select {
	case <-d.done:
		return errors.Join(errDecoderExited, d.err)
	case d.input <- data:
		return nil
	default:
		return errDecoderStalled
	}
}

// close waits until the queued audio is decoded.
func (d *decoder) close() {
	defer d.kill()
	// Kill ffmpeg if it takes too long. The timer starts now, and only Stop is deferred.
	defer time.AfterFunc(flushTimeout, d.kill).Stop()
	close(d.input)
	<-d.done
}

// copyFrames reads 16-bit stereo until the end of r.
func copyFrames(out *buffer, r io.Reader) error {
	const frameBytes = 4
	frames := make([]alsa.Frame, blockFrames)
	data := make([]byte, blockFrames*frameBytes)
	for {
		n, err := io.ReadFull(r, data)
		for i := range n / frameBytes {
			both := binary.LittleEndian.Uint32(data[i*frameBytes:])
			frames[i] = alsa.Frame{int16(both), int16(both >> 16)}
		}
		out.write(frames[:n/frameBytes])
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
