package paint

import (
	"slices"
	"time"
)

// minFreeze is the shortest delay of a frame that counts as a freeze. WebRTC's statistics use the
// same value.
const minFreeze = 150 * time.Millisecond

// Freezes sums up how long frames stayed on the screen after the next one was due.
type Freezes struct {
	Total, Longest time.Duration
}

// Since returns the playback from the frame that was on the screen at a given time.
func (s Playback) Since(start time.Time) Playback {
	i, _ := slices.BinarySearchFunc(s.Frames, start, func(f Frame, at time.Time) int { return f.At.Compare(at) })
	s.Frames = s.Frames[max(i-1, 0):]
	return s
}

// Freezes measures the freezes from the first frame until the end, given the duration of a frame.
func (s Playback) Freezes(end time.Time, frameDuration time.Duration) Freezes {
	var f Freezes
	for i, frame := range s.Frames {
		next := end
		if i+1 < len(s.Frames) {
			next = s.Frames[i+1].At
		}
		if delay := next.Sub(frame.At) - frameDuration; delay >= minFreeze {
			f.Total += delay
			f.Longest = max(f.Longest, delay)
		}
	}
	return f
}
