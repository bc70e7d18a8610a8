package fallback

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog/tracks"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/media/mpegaudio"
)

const (
	// A track of minShowLength counts as a recorded show wherever it is played.
	minShowLength = 15 * time.Minute
	// A show keeps each pause up to maxShowPause, which allows for three minutes of silence.
	maxShowPause = 4 * time.Minute
)

// skippable returns the silence that may be left out of a video. A show's pauses are deliberate.
func skippable(silence tracks.Silence, duration time.Duration, isInShow bool) tracks.Silence {
	if isInShow || duration >= minShowLength {
		isKept := func(p tracks.Pause) bool { return p.Stop-p.Start <= maxShowPause }
		silence.Pauses = slices.DeleteFunc(slices.Clone(silence.Pauses), isKept)
	}
	return silence
}

// withoutSilence narrows a track's range to the part that has sound, if there is one, and takes the
// pauses off its length. The duration is that of the whole video. A t.Stop of 0 means the video's
// end.
func withoutSilence(t rotation.Track, duration time.Duration, silence tracks.Silence) rotation.Track {
	start := max(t.Start, silence.Leading)
	stop := min(cmp.Or(t.Stop, duration), duration-silence.Trailing)
	if stop <= start {
		return t
	}
	t.Start = start
	if silence.Trailing > 0 {
		t.Stop = stop
	}
	t.Length = 0
	const nothingPlayed = 0
	for _, s := range spansOf(t, silence.Pauses, nothingPlayed) {
		spanStop := min(cmp.Or(s.stop, stop), stop) // s.stop is 0 for the video's end
		t.Length += spanStop - s.start
	}
	return t
}

// span is a stretch of a video that is played in one piece. A stop of 0 is the video's end.
type span struct{ start, stop time.Duration }

// spansOf divides a track's range at its pauses, and leaves out the time that has been played. It
// returns at least one span, so a range that lies within a pause is played as it is.
func spansOf(t rotation.Track, pauses []tracks.Pause, played time.Duration) (spans []span) {
	start, stop := t.Start, cmp.Or(t.Stop, math.MaxInt64)
	for _, p := range pauses {
		if p.Stop <= start || p.Start >= stop {
			continue
		}
		if p.Start > start {
			spans = append(spans, span{start: start, stop: p.Start})
		}
		start = p.Stop
	}
	if start < stop {
		spans = append(spans, span{start: start, stop: t.Stop})
	} else if len(spans) == 0 {
		spans = []span{{start: t.Start, stop: t.Stop}}
	}
	// Skip the spans that have been played, and the played beginning of the next one.
	for len(spans) > 1 && played >= spans[0].stop-spans[0].start {
		played -= spans[0].stop - spans[0].start
		spans = spans[1:]
	}
	spans[0].start += played
	return spans
}

// audioRange cuts audio at the frames where a span starts and stops. The reader of a recording can
// only select whole segments.
type audioRange struct {
	span
	position time.Duration // of the next frame in the video
	splice   mpegaudio.Splice
}

// cut removes the frames outside the range from a segment, and the chunks that become empty. audio
// holds the tracks to cut, by ID.
func (r *audioRange) cut(parts fmp4.Parts, audio map[int]track) {
	for _, part := range parts {
		kept := part.Tracks[:0]
		for _, chunk := range part.Tracks {
			if t, ok := audio[chunk.ID]; ok {
				r.cutChunk(chunk, t)
			}
			if len(chunk.Samples) > 0 {
				kept = append(kept, chunk)
			}
		}
		part.Tracks = kept
	}
}

func (r *audioRange) cutChunk(chunk *fmp4.PartTrack, t track) {
	_, isMP3 := t.codec.(*codec.MP3)
	kept := chunk.Samples[:0]
	for _, frame := range chunk.Samples {
		frameStart := r.position
		r.position += media.TicksToDuration(int64(frame.Duration), t.timescale)
		switch {
		case r.position <= r.start: // the frame is before the span, so the chunk starts later
			chunk.BaseTime += uint64(frame.Duration)
		case r.stop == 0 || frameStart < r.stop:
			if isMP3 {
				// Silence the frame if it depends on data in the frames that were cut off.
				r.splice.Add(frame.Payload)
			}
			kept = append(kept, frame)
		}
	}
	chunk.Samples = kept
}
