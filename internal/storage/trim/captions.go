package trim

import "shoal/internal/media/captions"

// Captions returns the stored captions that viewers may see, with the timestamps of the trimmed video.
func (t Trim) Captions(stored []byte) []byte {
	vtt := captions.Shown(stored, t.Gaps.ToRecordingTime(t.Start), t.Gaps.ToRecordingTime(t.End))
	// Gaps are periods that the replay leaves out because they have another codec. Close them up.
	if len(t.Gaps) > 0 {
		vtt = captions.Remap(vtt, t.Gaps.ToReplayTime)
	}
	if t.Start+t.End == 0 { // neither end is trimmed
		return vtt
	}
	return captions.Shift(vtt, -t.Start, t.Length())
}

// ReplaceCaptions returns the file to store for an upload, whose timestamps are those of the trimmed
// video. The stored cues that Captions leaves out stay, because the uploader has not seen them.
func (t Trim) ReplaceCaptions(stored, upload []byte) []byte {
	if t.Start > 0 || len(t.Gaps) > 0 {
		const noEndLimit = 0
		upload = captions.Remap(captions.Shift(upload, t.Start, noEndLimit), t.Gaps.ToRecordingTime)
	}
	end := captions.Forever
	if t.End > 0 {
		end = t.Gaps.ToRecordingTime(t.End)
	}
	return captions.Replace(stored, upload, t.Gaps.ToRecordingTime(t.Start), end)
}
