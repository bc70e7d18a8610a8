package trim

import "shoal/internal/media/captions"

// Captions converts the timestamps of stored captions from the untrimmed to the trimmed video.
func (t Trim) Captions(vtt []byte) []byte {
	// A live caption that spans a cut may hold words that were trimmed away, so it is dropped.
	vtt = captions.DropLiveAcross(vtt, t.Gaps.ToRecordingTime(t.Start), t.Gaps.ToRecordingTime(t.End))
	// Gaps are periods that the replay leaves out because they have another codec. Close them up.
	if len(t.Gaps) > 0 {
		vtt = captions.Remap(vtt, t.Gaps.ToReplayTime)
	}
	if t.Start+t.End == 0 { // neither end is trimmed
		return vtt
	}
	return captions.Shift(vtt, -t.Start, t.Length())
}
