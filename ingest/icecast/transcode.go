package icecast

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	// transcodeQueueLength holds several seconds of frames while ffmpeg starts. When the queue is
	// full, the source is blocked.
	transcodeQueueLength = 256
)

// flushTimeout bounds the wait for ffmpeg's remaining output after a source has ended. It is short
// because the fallback cannot start in the meantime. Tests change it.
var flushTimeout = time.Second

var transcodeLimits = sandbox.Limits{Memory: 512 << 20, Time: ffmpeg.NoTimeLimit}

// transcoder converts a source to its station's format. Unlike a convert.Stream, it emits frames as
// soon as ffmpeg has them. Waiting for the next Ogg page would lengthen the gap when one presenter
// hands over to the next.
//
// Its goroutine calls demuxer.sendFrame, so nothing else may use the demuxer's clock and session
// until stopTranscoder returns.
type transcoder struct {
	input  chan []byte
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// startTranscoder replaces any running transcoder with one for the given ffmpeg input format.
func (d *demuxer) startTranscoder(ctx context.Context, inputFormat string) {
	d.stopTranscoder()
	encoder := "libmp3lame -compression_level 7 -id3v2_version 0 -write_xing 0 -f mp3"
	if d.stationFormat.Codec == mpegaudio.AAC {
		encoder = "aac -aac_coder fast -f adts"
	}
	args := strings.Fields(fmt.Sprintf("-threads 1 -probesize 32 -analyzeduration 0 -f %s -i pipe:0 -map 0:a:0 -filter_threads 1 "+
		"-af asetpts=N/SR/TB -ar %d -ac %d -b:a 128k -flush_packets 1 -c:a %s pipe:1",
		inputFormat, d.stationFormat.SampleRate, d.stationFormat.Channels, encoder))
	t := &transcoder{input: make(chan []byte, transcodeQueueLength), done: make(chan struct{})}
	ctx, t.cancel = context.WithCancel(ctx)
	d.transcoder = t
	go func() {
		defer close(t.done)
		var emitErr error
		err := ffmpeg.Run(ctx, d.sandbox, ffmpeg.Command{
			Args: args, Limits: transcodeLimits, Input: t.input,
			Output: func(r io.Reader) error {
				for frames := mpegaudio.NewReader(r); ; {
					h, frame, err := frames.Next()
					if err != nil {
						return err
					}
					if emitErr = d.sendFrame(h, frame); emitErr != nil {
						return emitErr
					}
				}
			},
		})
		// Only write reads t.err, and only while there is more input. An exit of ffmpeg is then a
		// failure even if err is nil.
		t.err = emitErr
		if emitErr == nil {
			t.err = conversionFailed(errors.Join(errors.New("convert to the station's format"), err))
		}
	}()
}

// write queues input for ffmpeg. It first checks whether ffmpeg has exited, because the second
// select could choose the queue even then.
func (t *transcoder) write(data []byte) error {
	select {
	case <-t.done:
		return t.err
	default:
	}
	select {
	case t.input <- data:
		return nil
	case <-t.done:
		return t.err
	}
}

// stopTranscoder ends any transcoder's input, and waits up to flushTimeout for its remaining
// output.
func (d *demuxer) stopTranscoder() {
	t := d.transcoder
	if t == nil {
		return
	}
	d.transcoder = nil
	defer t.cancel()
	defer time.AfterFunc(flushTimeout, t.cancel).Stop()
	close(t.input)
	<-t.done
}
