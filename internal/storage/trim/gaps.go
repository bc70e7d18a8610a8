package trim

import (
	"time"

	"shoal/internal/storage/recording"
)

// Gap is a period of a recording that a replay leaves out, because the period has another format
// (see Splitter).
type Gap struct {
	Start  time.Duration `json:"start"` // time in the whole recording
	Length time.Duration `json:"length"`
}

// Gaps lists a replay's gaps, which are in order and do not overlap.
type Gaps []Gap

// findGaps returns the periods that are left out when a recording is limited to one format. It
// compares the cut points and duration of the whole recording with those of the kept format.
func findGaps(whole, kept []recording.CutPoint, wholeEnd, keptEnd time.Duration) (gaps Gaps) {
	var removed time.Duration
	// add takes the time of one point in the whole recording and in the replay. If the two differ by
	// more than the gaps so far explain, another gap precedes the point.
	add := func(recordingTime, replayTime time.Duration) {
		if length := recordingTime - replayTime - removed; length > snapTolerance {
			gaps = append(gaps, Gap{replayTime + removed, length})
			removed += length
		}
	}
	for _, p := range whole {
		if len(kept) > 0 && kept[0].Position == p.Position {
			add(p.Time, kept[0].Time)
			kept = kept[1:]
		}
	}
	add(wholeEnd, keptEnd)
	return gaps
}

// ToReplayTime converts a time in the whole recording to a time in the replay, which leaves out the
// gaps.
func (g Gaps) ToReplayTime(t time.Duration) time.Duration {
	var removed time.Duration
	for _, gap := range g {
		removed += min(max(t-gap.Start, 0), gap.Length)
	}
	return t - removed
}

// ToRecordingTime is the inverse of ToReplayTime.
func (g Gaps) ToRecordingTime(t time.Duration) time.Duration {
	for _, gap := range g {
		if t >= gap.Start {
			t += gap.Length
		}
	}
	return t
}
