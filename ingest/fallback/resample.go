package fallback

import (
	"cmp"
	"context"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/repack"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/sandbox"
)

// resampler converts the AAC audio of a fallback video to the broadcast's sample rate and channels.
// The replay's MP4 download needs that, because it can have only one AAC configuration.
//
// Unlike convertAudio, a resampler converts the audio frames as they are sent, and keeps its ffmpeg
// process from one video to the next. The video frames therefore never wait for ffmpeg.
type resampler struct {
	converter *convert.Converter
	output    convert.Output // zero if nothing can be converted

	stream *convert.Stream // nil unless audio is being converted
	input  convert.Input
	err    error // the first error of the session that receives the output
}

// newResampler returns a resampler for the broadcast that has the given init segment.
func newResampler(box *sandbox.Sandbox, initSegment []byte) resampler {
	tracks, err := repack.Tracks(initSegment)
	if err != nil {
		return resampler{}
	}
	if ffmpeg.Check() != nil {
		return resampler{}
	}
	r := resampler{converter: convert.New(box)}
	for _, t := range tracks {
		aac, isAAC := t.Codec.(*codec.AAC)
		if isAAC && isLowComplexity(aac) && aac.Channels() <= 2 {
			r.output = convert.Output{SampleRate: aac.SampleRate(), Channels: aac.Channels()}
		}
	}
	return r
}

// isLowComplexity tells AAC-LC from HE-AAC by the sample rate. HE-AAC decodes to a higher rate than
// it is coded at.
func isLowComplexity(aac *codec.AAC) bool { return aac.OutputRate() == aac.SampleRate() }

// inputFor returns the description of audio that must be converted, or else the zero value.
func (r *resampler) inputFor(c media.Codec) convert.Input {
	aac, isAAC := c.(*codec.AAC)
	if !isAAC || !isLowComplexity(aac) || r.output == (convert.Output{}) {
		return convert.Input{}
	}
	if aac.SampleRate() == r.output.SampleRate && aac.Channels() == r.output.Channels {
		return convert.Input{}
	}
	return convert.Input{Format: "aac", SampleRate: aac.SampleRate(), Channels: aac.Channels()}
}

// begin prepares for the audio codec of the media that follows. The codec is nil if that media has
// no audio. A running conversion continues if its input format stays the same.
func (r *resampler) begin(ctx context.Context, audio media.Codec, session ingest.Session) (err error) {
	input := r.inputFor(audio)
	if input == r.input {
		return nil
	}
	r.close()
	if input == (convert.Input{}) {
		return nil
	}
	r.stream, err = r.converter.StartTo(ctx, input, r.output, func(p ingest.Packet) {
		r.err = cmp.Or(r.err, session.Packet(p))
	})
	if err == nil {
		r.input = input
	}
	return err
}

// converts reports whether a track's frames must be passed to write.
func (r *resampler) converts(t track) bool {
	return r.stream != nil && t.codec.Kind() == media.Audio
}

// write converts a frame, and passes the finished frames to the session.
func (r *resampler) write(dts int64, frame []byte) error {
	data, err := mpeg4audio.ADTSPackets{{
		Type:          mpeg4audio.ObjectTypeAACLC,
		SampleRate:    r.input.SampleRate,
		ChannelConfig: uint8(min(r.input.Channels, 7)), // 7 stands for eight channels
		AU:            frame,
	}}.Marshal()
	if err != nil {
		return fmt.Errorf("convert audio: %w", err)
	}
	err = r.stream.WriteFrame(dts, mpeg4audio.SamplesPerAccessUnit, data)
	return cmp.Or(r.err, err)
}

// close passes the remaining frames to the session, and stops ffmpeg.
func (r *resampler) close() {
	if r.stream != nil {
		// An error here loses only the last frames. write has already returned any earlier one.
		_ = r.stream.Close()
	}
	r.stream, r.input, r.err = nil, convert.Input{}, nil
}
