package fallback

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"strings"
	"sync"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"shoal/internal/media/mpegaudio"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

const (
	// maxBoxSize bounds ffmpeg's output boxes, which hold 100 ms of audio.
	maxBoxSize = 1 << 20
	// minGain, in dB, is the least change of volume that is worth encoding a track again.
	minGain = 1

	mp3Encoder = "libmp3lame -compression_level 7"
	aacEncoder = "aac -aac_coder fast"
)

var (
	ffmpegLimits = sandbox.Limits{Memory: 512 << 20, Time: ffmpeg.NoTimeLimit}
	errStopped   = errors.New("playback stopped")
)

type fragments = iter.Seq2[recording.Fragment, error]

// audioFormat holds the parameters that must not change within an audio file, because players stop
// at such a change.
type audioFormat struct {
	encoder        string // ffmpeg's name and options; empty without audio
	rate, channels int
}

// formatOf returns the audio format of an init segment, and whether audio is its only track.
func formatOf(initSegment []byte) (f audioFormat, audioOnly bool) {
	var init fmp4.Init
	if init.Unmarshal(bytes.NewReader(initSegment)) != nil {
		return audioFormat{}, false
	}
	for _, t := range init.Tracks {
		switch c := t.Codec.(type) {
		case *codecs.MPEG1Audio:
			f = audioFormat{mp3Encoder, c.SampleRate, c.ChannelCount}
		case *codecs.MPEG4Audio:
			f = audioFormat{aacEncoder, c.Config.SampleRate, int(c.Config.ChannelConfig)}
		case *codecs.Opus:
			f = audioFormat{"libopus -compression_level 3", 48000, c.ChannelCount}
		}
	}
	return f, f.encoder != "" && len(init.Tracks) == 1
}

func stationFormat(f mpegaudio.Format) audioFormat {
	if f.Codec == mpegaudio.AAC {
		return audioFormat{aacEncoder, f.SampleRate, f.Channels}
	}
	return audioFormat{mp3Encoder, f.SampleRate, f.Channels}
}

// convertAudio re-encodes audio that is not in the wanted format, because a station's replays and
// podcast episodes would not play across a format change. It decides separately for each run (a
// stretch with one init segment).
//
// It also re-encodes audio to apply a gain in dB. It ignores the gain if it is below minGain, or if
// the wanted format is MP3, whose volume the sender changes without re-encoding.
func convertAudio(ctx context.Context, box *sandbox.Sandbox, in fragments, want audioFormat, gain float64) fragments {
	if want.encoder == mp3Encoder || math.Abs(gain) < minGain {
		gain = 0
	}
	return func(yield func(recording.Fragment, error) bool) {
		next, stop := iter.Pull2(in)
		defer stop()
		source := &fragmentCursor{next: next}
		source.advance()
		var got audioFormat
		for source.ok {
			if source.fragment.StartsRun {
				got, _ = formatOf(source.fragment.Init)
			}
			if source.err != nil {
				yield(source.fragment, source.err)
				return
			}
			isAsWanted := got == want && gain == 0
			hasNoAudio := got.encoder == ""
			if isAsWanted || hasNoAudio {
				if !yield(source.fragment, nil) {
					return
				}
				source.advance()
				continue
			}
			args := want.ffmpegArgs(encoderDelays[got.encoder], gain)
			if !convertRun(ctx, box, args, source, yield) {
				return
			}
		}
	}
}

// fragmentCursor holds the current element of a sequence of fragments.
type fragmentCursor struct {
	next     func() (recording.Fragment, error, bool)
	fragment recording.Fragment
	err      error
	ok       bool // false after the last element
}

func (c *fragmentCursor) advance() { c.fragment, c.err, c.ok = c.next() }

// feedRun sends the fragments from the current one to the end of its run. Unless ctx or the
// sequence ends or fails, it leaves the cursor at the first fragment of the next run.
func (c *fragmentCursor) feedRun(ctx context.Context, input chan<- []byte) {
	for c.ok && c.err == nil {
		select {
		case input <- c.fragment.Data:
		case <-ctx.Done():
			return
		}
		c.advance()
		if c.fragment.StartsRun {
			return
		}
	}
}

// convertRun passes the source's current run through ffmpeg and yields the output. It reports
// whether the sequence may continue, which it may not after an error.
func convertRun(
	ctx context.Context,
	box *sandbox.Sandbox,
	args []string,
	source *fragmentCursor,
	yield func(recording.Fragment, error) bool,
) bool {
	runCtx, cancel := context.WithCancel(ctx)
	input := make(chan []byte, 1)
	input <- source.fragment.Init
	var feeder sync.WaitGroup
	feeder.Go(func() {
		defer close(input)
		source.feedRun(runCtx, input)
	})
	stopped := false
	forward := func(f recording.Fragment, _ error) bool {
		stopped = !yield(f, nil)
		return !stopped
	}
	err := ffmpeg.Run(runCtx, box, ffmpeg.Command{
		Args:   args,
		Limits: ffmpegLimits,
		Input:  input,
		Output: func(r io.Reader) error { return readFragments(r, forward) },
	})
	cancel()
	feeder.Wait()
	if err == nil {
		return true
	}
	// If the consumer has stopped the loop, yield must not be called again.
	if !stopped {
		yield(recording.Fragment{}, err)
	}
	return false
}

// ffmpegArgs returns the command line that converts fragmented MP4 audio to format f and applies a
// gain in dB. It cuts off the first skip samples, which are the silence that the input's encoder
// added at the start.
func (f audioFormat) ffmpegArgs(skip int, gain float64) []string {
	channels := min(max(f.channels, 1), 2)
	kbps := 64 * channels
	if f.rate < 32000 {
		kbps /= 2
	}
	return strings.Fields(fmt.Sprintf("-protocol_whitelist pipe -threads 1 -probesize 32 -f mp4 -i pipe:0 -vn -filter_threads 1 "+
		"-af atrim=start_sample=%d,asetpts=PTS-STARTPTS,volume=%.2fdB -ar %d -ac %d -b:a %dk -c:a %s "+
		"-strict -1 -f mp4 -movflags empty_moov+default_base_moof+skip_trailer -frag_duration 100000 pipe:1",
		skip, gain, f.rate, channels, kbps, f.encoder))
}

// readFragments splits a fragmented MP4 stream into its init segment and its moof and mdat pairs.
func readFragments(r io.Reader, yield func(recording.Fragment, error) bool) error {
	f := recording.Fragment{StartsRun: true}
	var boxes bytes.Buffer
	for {
		var header [8]byte
		if _, err := io.ReadFull(r, header[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		size := int64(binary.BigEndian.Uint32(header[:]))
		if size < int64(len(header)) || int64(boxes.Len())+size > maxBoxSize {
			return fmt.Errorf("invalid box size %d from ffmpeg", size)
		}
		boxes.Write(header[:])
		if _, err := io.CopyN(&boxes, r, size-int64(len(header))); err != nil {
			return err
		}
		switch string(header[4:]) {
		case "moov":
			f.Init, boxes = boxes.Bytes(), bytes.Buffer{}
		case "mdat":
			f.Data, boxes = boxes.Bytes(), bytes.Buffer{}
			if !yield(f, nil) {
				return errStopped
			}
			f.StartsRun = false
		}
	}
}
