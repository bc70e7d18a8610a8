package fallback

import (
	"iter"
	"slices"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/storage/recording"
)

// encoderDelays holds the samples of silence that come before a track's audio. For MP3, they are
// LAME's 576 and the decoder's 529.
var encoderDelays = map[string]int{mp3Encoder: 1105, aacEncoder: 1024}

// dropLeadIn removes the first frame of an audio track. It holds the encoder's delay, which would be
// heard as a gap between two tracks.
func (s *sender) dropLeadIn(parts fmp4.Parts) {
	first, frames := s.leadingFrames(parts)
	if len(frames) < 2 {
		return
	}
	switch s.tracks[first.ID].codec.(type) {
	case *codec.AAC: // the second frame needs no change
	case *codec.MP3:
		// The second frame's data may begin in the first frame. Make it self-contained, or else
		// keep both frames.
		second, ok := mpegaudio.Detach(frames[0].Payload, frames[1].Payload)
		if !ok {
			return
		}
		frames[1].Payload = second
	default:
		return
	}
	first.BaseTime += uint64(frames[0].Duration)
	first.Samples = first.Samples[1:]
}

// leadingFrames returns the chunk with the track's first frame, and at least the first two frames if
// there are that many. They may be in different chunks.
func (s *sender) leadingFrames(parts fmp4.Parts) (first *fmp4.PartTrack, frames []*fmp4.Sample) {
	for _, part := range parts {
		for _, chunk := range part.Tracks {
			if _, ok := s.tracks[chunk.ID]; !ok {
				continue
			}
			if len(frames) == 0 {
				first = chunk
			}
			frames = append(frames, chunk.Samples...)
			if len(frames) >= 2 {
				return first, frames
			}
		}
	}
	return first, frames
}

// dropLeadOut removes the last frame of an audio track, which the encoder has filled up with silence.
func (s *sender) dropLeadOut(parts fmp4.Parts) {
	for _, part := range slices.Backward(parts) {
		for _, chunk := range part.Tracks {
			if _, ok := s.tracks[chunk.ID]; ok && len(chunk.Samples) > 0 {
				chunk.Samples = chunk.Samples[:len(chunk.Samples)-1]
				return
			}
		}
	}
}

type markedFragment struct {
	recording.Fragment
	last bool
}

// markLast yields the same fragments and flags the final one. To do so, it reads one fragment
// ahead.
func markLast(in fragments) iter.Seq2[markedFragment, error] {
	return func(yield func(markedFragment, error) bool) {
		var held *recording.Fragment
		for f, err := range in {
			if held != nil && !yield(markedFragment{Fragment: *held, last: false}, nil) {
				return
			}
			if err != nil {
				yield(markedFragment{}, err)
				return
			}
			held = &f
		}
		if held != nil {
			yield(markedFragment{Fragment: *held, last: true}, nil)
		}
	}
}
