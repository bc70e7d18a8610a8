package deadair

import (
	"slices"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
)

// loudPeak is the mpegaudio.PeakLowerBound above which audio is certainly not silence. It is in
// dBFS, and far above the silence threshold, because MP3 encodes an inaudible DC offset as a low
// frequency.
const loudPeak = -30

// sinceLoudMP3 finds the last segment that has a loud MP3 frame, and returns the total duration of
// the segments after it. ok is false if no segment has a loud frame.
func sinceLoudMP3(segments []*media.Segment) (elapsed time.Duration, ok bool) {
	for _, s := range slices.Backward(segments) {
		if hasLoudMP3(s) {
			return elapsed, true
		}
		elapsed += s.Duration
	}
	return 0, false
}

func hasLoudMP3(s *media.Segment) bool {
	for _, p := range s.Parts {
		for _, c := range p.Chunks {
			track := s.Init.Track(media.Audio)
			if track == nil || track.ID != c.Track {
				continue
			}
			if _, ok := track.Codec.(*codec.MP3); !ok {
				return false
			}
			if hasLoudFrame(c) {
				return true
			}
		}
	}
	return false
}

// hasLoudFrame reports whether a chunk of MP3 has a frame above loudPeak.
func hasLoudFrame(c *media.Chunk) bool {
	for sample := range c.Samples() {
		if mpegaudio.PeakLowerBound(sample.Payload) > loudPeak {
			return true
		}
	}
	return false
}
