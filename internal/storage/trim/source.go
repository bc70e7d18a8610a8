package trim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sort"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
)

// MinGap is the shortest time without media that counts as a gap.
const MinGap = time.Second

// ErrCodecs means that media cannot be cut or joined, because its format changes.
var ErrCodecs error = errCutCodecs

// An Opener opens a session's recording.
type Opener func(session string) (*recording.Recording, error)

// Source is a replay whose recording is open, so that it can be cut anew.
type Source struct {
	Part     talks.Part
	Video    catalog.Video
	Trim     Trim
	Duration time.Duration // of the untrimmed recording
	Spans    []Span        // at least one

	rec       *recording.Recording
	view      *recording.Recording // rec without the segments from end on
	end       uint64               // the first segment in rec that does not belong to the replay
	stretches []recording.Stretch
}

// Span is a range of a Source without a gap. It consists of one or more of the recording's stretches,
// which are its runs of segments. Start and End are times of day, and an offset is a playback time.
type Span struct {
	Start, End time.Time
	Offset     time.Duration // of Start, in the untrimmed recording

	segment uint64 // the first
}

// IsUnavailable reports whether err means that this node lacks all or part of a recording.
func IsUnavailable(err error) bool {
	reasons := []error{blob.ErrNotFound, fs.ErrNotExist, replica.ErrUnreachable, replica.ErrIncomplete, recording.ErrEmpty}
	return slices.ContainsFunc(reasons, func(reason error) bool { return errors.Is(err, reason) })
}

// OpenSource opens a part that has ended. It reads only the ends of the recording's indexes.
func (e *Editor) OpenSource(ctx context.Context, part talks.Part, open Opener) (*Source, error) {
	video, err := e.Catalog.VideoOfRecording(ctx, part.Recording)
	if err != nil {
		return nil, err
	}
	trim, err := e.Get(ctx, part.Recording)
	if err != nil {
		return nil, err
	}
	status, err := e.Catalog.RecordingStatus(ctx, part.Recording)
	if err != nil {
		return nil, err
	}
	end := status.EndSegment
	if trim.Section.Limited {
		end = min(end, trim.Section.Limit)
	}
	rec, err := open(part.Recording)
	if err != nil {
		return nil, err
	}
	view, err := rec.Section(recording.Section{Limited: true, Limit: end, Format: trim.Section.Format})
	if err != nil {
		return nil, err
	}
	stretches, err := view.Stretches()
	if err != nil {
		return nil, fmt.Errorf("read recording: %w", err)
	}
	return &Source{
		Part:      part,
		Video:     video,
		Trim:      trim,
		Duration:  stretches[len(stretches)-1].End,
		Spans:     spansOf(&part, stretches),
		rec:       rec,
		view:      view,
		end:       end,
		stretches: stretches,
	}, nil
}

// spansOf places a recording's stretches between a part's start and end. Playback times leave out
// the gaps between stretches, so those are added back here. The dates in a recording give only the
// lengths of its gaps, because the node's clock may have been corrected since.
func spansOf(part *talks.Part, stretches []recording.Stretch) (all []Span) {
	timeOfDay := func(d time.Duration) time.Time {
		return part.Start.Add(min(d, part.End.Sub(part.Start))).Truncate(time.Millisecond)
	}
	// The gaps together cannot exceed the time in the part that has no media.
	maxGaps := max(part.End.Sub(part.Start)-stretches[len(stretches)-1].End, 0)
	var gaps time.Duration // that the playback times leave out, so far
	for i, s := range stretches {
		if i == 0 {
			all = append(all, Span{Start: part.Start, End: timeOfDay(s.End), segment: s.First.Number})
			continue
		}
		previous := &stretches[i-1]
		gap := min(gapBefore(part, previous, &s, gaps), maxGaps-gaps)
		if gap >= MinGap {
			gaps += gap
		}
		// A new span starts after a gap that playback leaves out, or one that the playback times contain.
		if gap >= MinGap || s.Begin-previous.End >= MinGap {
			all = append(all, Span{Start: timeOfDay(s.Begin + gaps), Offset: s.Begin, segment: s.First.Number})
		}
		all[len(all)-1].End = timeOfDay(s.End + gaps)
	}
	return all
}

// gapBefore returns the time that playback leaves out between the stretches previous and s. earlierGaps
// is the sum of the gaps before those.
func gapBefore(part *talks.Part, previous, s *recording.Stretch, earlierGaps time.Duration) time.Duration {
	if !part.Edited {
		byClock, inPlayback := s.Date.Sub(previous.Date), s.Begin-previous.Begin
		return byClock - inPlayback
	}
	// An edited part stores its gaps, because its media may come from several recordings.
	i := slices.IndexFunc(part.Resumes, func(r talks.Resumption) bool { return r.Segment == s.First.Number })
	if i < 0 {
		return 0
	}
	// At counts from the part's start and includes all gaps, while s.Begin includes none of them.
	return part.Resumes[i].At - s.Begin - earlierGaps
}

// StartAt returns the time of day of media that starts at an offset.
func (s *Source) StartAt(offset time.Duration) time.Time {
	return s.timeIn(sort.Search(len(s.Spans), func(i int) bool { return s.Spans[i].Offset > offset })-1, offset)
}

// EndAt returns the time of day of media that ends at an offset. It differs from StartAt at a gap.
func (s *Source) EndAt(offset time.Duration) time.Time {
	return s.timeIn(sort.Search(len(s.Spans), func(i int) bool { return s.Spans[i].Offset >= offset })-1, offset)
}

func (s *Source) timeIn(index int, offset time.Duration) time.Time {
	span := s.Spans[max(index, 0)]
	return span.Start.Add(min(offset-span.Offset, span.End.Sub(span.Start))).Truncate(time.Millisecond)
}

// OffsetAt returns the offset of the first media at or after a time of day, or Duration.
func (s *Source) OffsetAt(t time.Time) time.Duration {
	for _, span := range s.Spans {
		if t.Before(span.End) {
			return span.Offset + max(t.Sub(span.Start), 0)
		}
	}
	return s.Duration
}

// HasOneFormat reports whether the replay can be cut anew. Otherwise the Splitter has split it, or will.
func (s *Source) HasOneFormat() bool {
	return s.Trim.Section.Format == (recording.Format{}) && len(s.view.Formats()) == 1
}

// Fits reports whether the formats of two sources can be joined in one file.
func (s *Source) Fits(next *Source) bool {
	return s.HasOneFormat() && next.HasOneFormat() && s.view.Formats()[0].Fits(next.view.Formats()[0])
}

// Precedes reports whether next's segments all come after those of s, by epoch and by number. Only
// then does a joined recording play in order, and can be cut again by segment numbers. That is so
// unless the numbering has started over, as after a reset.
func (s *Source) Precedes(next *Source) bool {
	last, first := s.stretches[len(s.stretches)-1], next.stretches[0]
	return last.First.Epoch.Compare(first.First.Epoch) <= 0 && s.endNumber() <= next.firstNumber()
}

func (s *Source) firstNumber() uint64 {
	first := s.stretches[0].First.Number
	for _, stretch := range s.stretches {
		first = min(first, stretch.First.Number)
	}
	return first
}

func (s *Source) endNumber() (end uint64) {
	for _, stretch := range s.stretches {
		end = max(end, stretch.First.Number+uint64(stretch.Segments))
	}
	return end
}

// HasSegment reports whether a segment's number lies after the replay's first, and before its end.
func (s *Source) HasSegment(number uint64) bool {
	return s.firstNumber() < number && number < s.endNumber()
}

// Keyframes lists the places inside the replay at which it can be cut, in order. A cut is a segment
// number, so a keyframe counts only if all lower numbers come before it, and no others.
func (s *Source) Keyframes() ([]recording.CutPoint, error) {
	points, _, err := s.view.CutPoints()
	if err != nil {
		return nil, fmt.Errorf("read cut points: %w", err)
	}
	// Segment numbers normally rise, but the numbering can start over inside a recording.
	// Going backward, rule out the points that a lower number follows. Going forward, rule out
	// those that a higher number precedes.
	lowest := catalog.NoEndSegment
	for i := len(points) - 1; i >= 0; i-- {
		points[i].Keyframe = points[i].Keyframe && points[i].Number < lowest
		lowest = min(lowest, points[i].Number)
	}
	keyframes, highest := points[:0], points[0].Number
	for _, p := range points[1:] {
		if p.Keyframe && p.Number > highest {
			keyframes = append(keyframes, p)
		}
		highest = max(highest, p.Number)
	}
	return keyframes, nil
}

// Visible returns the range of the recording that the trim leaves.
func (s *Source) Visible() (start, end time.Duration) {
	if s.Trim.End == 0 {
		return s.Trim.Start, s.Duration
	}
	return s.Trim.Start, s.Trim.End
}
