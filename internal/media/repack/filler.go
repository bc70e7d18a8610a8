package repack

import (
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// stillFrameDuration is the duration of a repeated frame. A decoder holds back several frames, so
// it would stall if a segment held only a single keyframe.
const stillFrameDuration = 100 * time.Millisecond

var errNoBlackFrame = errors.New("cannot build a black frame in this video format")

// Filler builds the segments that keep players going during a break, when a broadcast has no
// source. The segments continue a rendition with black and silence, under the same init segment and
// on the same timeline. They never repeat the last frame, which may be the reason for the break.
// A Filler is immutable.
type Filler struct {
	start  time.Duration
	tracks []fillerTrack
}

// fillerTrack holds the data from which one track of a filler segment is generated.
type fillerTrack struct {
	media.Track
	keyframe, repeat []byte // repeat is nil if the frame cannot be repeated
	end              int64  // end time of the real audio, in ticks
}

// NewFiller returns the filler for a break. lastSegment is the last segment before the break, and
// end is the time at which it ends. Video must be H.264.
func NewFiller(tracks []media.Track, lastSegment []byte, end time.Duration) (*Filler, error) {
	f := &Filler{start: end}
	for _, track := range tracks {
		t := fillerTrack{Track: track, end: ticks(end, track.Timescale)}
		if t.Kind() == media.Audio {
			t.findAudioEnd(lastSegment)
		} else if !t.buildStill() {
			return nil, errNoBlackFrame
		}
		f.tracks = append(f.tracks, t)
	}
	return f, nil
}

// buildStill builds the black keyframe and its repeat, and reports whether that is possible.
func (t *fillerTrack) buildStill() bool {
	c, ok := t.Codec.(*codec.H264)
	if !ok {
		return false
	}
	t.keyframe = c.BlackFrame()
	var r codec.H264Repeater
	r.Observe(c, t.keyframe)
	t.repeat = r.Frame()
	return t.keyframe != nil
}

// findAudioEnd moves t.end to the end of the last audio frame, unless that would move it by a
// second or more.
func (t *fillerTrack) findAudioEnd(segment []byte) {
	var last media.Sample
	for chunk := range media.Chunks(segment) {
		if chunk.Track == t.ID {
			for s := range chunk.Samples() {
				last = s
			}
		}
	}
	parsed, err := t.Codec.Access(last.Payload)
	end := last.DTS + t.Codec.FrameTicks(t.Timescale)
	if parsed.Samples > 0 { // Opus frames vary in length, so use this frame's own
		end = last.DTS + parsed.Samples
	}
	isWithinSecond := max(end-t.end, t.end-end) < int64(t.Timescale)
	// If the frame could not be parsed, t.end stays at the end of the segment.
	if err == nil && isWithinSecond {
		t.end = end
	}
}

// Segment returns the nth filler segment, counting from 1. All of them have the given duration.
func (f *Filler) Segment(n uint32, duration time.Duration) ([]byte, error) {
	from := f.start + time.Duration(n-1)*duration
	part := fmp4.Part{SequenceNumber: n}
	for i := range f.tracks {
		t := &f.tracks[i]
		start, end := ticks(from, t.Timescale), ticks(from+duration, t.Timescale)
		if t.Kind() == media.Video {
			part.Tracks = append(part.Tracks, t.still(start, end))
			continue
		}
		if n == 1 {
			// The first segment starts where the real audio ended, which may differ from f.start.
			start = t.end
		}
		part.Tracks = append(part.Tracks, t.silence(start, end))
	}
	var out seekablebuffer.Buffer
	if err := part.Marshal(&out); err != nil {
		return nil, fmt.Errorf("write filler segment: %w", err)
	}
	return out.Bytes(), nil
}

// still returns the keyframe and its repeats for the range [start, end).
func (t *fillerTrack) still(start, end int64) *fmp4.PartTrack {
	out := &fmp4.PartTrack{ID: int(t.ID), BaseTime: uint64(start)}
	step := max(ticks(stillFrameDuration, t.Timescale), 1)
	if t.repeat == nil { // the keyframe alone must last for the whole range
		step = end - start
	}
	for at, frame := start, t.keyframe; at < end; at, frame = at+step, t.repeat {
		out.Samples = append(out.Samples, &fmp4.Sample{Duration: uint32(min(step, end-at)), IsNonSyncSample: at > start, Payload: frame})
	}
	return out
}

// silence returns the silent frames that start in the range [start, end). They continue the real
// audio's frames without a gap.
func (t *fillerTrack) silence(start, end int64) *fmp4.PartTrack {
	step := max(t.Codec.FrameTicks(t.Timescale), 1)
	// Round start up to a whole number of frames after the end of the real audio.
	start = t.end + (start-t.end+step-1)/step*step
	out := &fmp4.PartTrack{ID: int(t.ID), BaseTime: uint64(start)}
	frame := &fmp4.Sample{Duration: uint32(step), Payload: t.Codec.Silence()}
	for at := start; at < end; at += step {
		out.Samples = append(out.Samples, frame)
	}
	return out
}

// ticks converts a duration to the nearest tick, without overflowing after days.
func ticks(d time.Duration, timescale uint32) int64 {
	rate := int64(timescale)
	return int64(d/time.Second)*rate + (int64(d%time.Second)*rate+int64(time.Second)/2)/int64(time.Second)
}
