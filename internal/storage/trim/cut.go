package trim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/recording"
)

var (
	errCutTrimmed = &state.Refusal{Code: "cut_trimmed", Text: "One of the replays is trimmed at this cut. Undo that trim first."}
	errCutCodecs  = &state.Refusal{
		Code: "cut_codecs",
		Text: "The cut cannot be moved, because the encoder's codecs or audio settings changed.",
	}
)

// A cut is the boundary between the replays of two talks.
type cut struct {
	earlier, later side
	version        string // see cutVersion
}

// side is one of the replays at a cut.
type side struct {
	video catalog.Video
	trim  Trim

	// These are set by cut.open.
	rec    *recording.Recording
	end    uint64 // the first segment in rec that does not belong to the replay
	points []recording.CutPoint
	length time.Duration
}

func (s *side) session() string { return s.video.Recordings[0].Session }

// findCut returns the cut at the start of a replay. It fails if the cut cannot be moved, because
// either replay was split by format or is trimmed at the cut.
func (e *Editor) findCut(ctx context.Context, replay string) (*cut, error) {
	c := &cut{later: side{video: catalog.Video{UUID: replay}}}
	err := e.reader.Read(ctx, func(q state.Querier) (err error) {
		c.earlier.video.UUID, err = talks.PreviousReplay(ctx, q, replay)
		if err != nil {
			return err
		}
		c.version, err = cutVersion(ctx, q, c.earlier.video.UUID, replay)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, s := range []*side{&c.earlier, &c.later} {
		s.video, err = e.Catalog.Video(ctx, s.video.UUID)
		if err != nil {
			return nil, err
		}
		if len(s.video.Recordings) != 1 {
			return nil, catalog.ErrNotFound
		}
		s.trim, err = e.Get(ctx, s.session())
		if err != nil {
			return nil, err
		}
		if s.trim.Section.Format != (recording.Format{}) {
			return nil, errCutCodecs
		}
	}
	if c.earlier.trim.End > 0 || c.later.trim.Start > 0 {
		return nil, errCutTrimmed
	}
	return c, nil
}

// open opens both recordings with the given function, and reads their cut points. It returns
// errCutCodecs if their formats could not be joined in one file.
func (c *cut) open(ctx context.Context, videos *catalog.Catalog, open func(session string) (*recording.Recording, error)) error {
	var formats []recording.Format
	for _, s := range []*side{&c.earlier, &c.later} {
		status, err := videos.RecordingStatus(ctx, s.session())
		if err != nil {
			return err
		}
		s.end = status.EndSegment
		if s.trim.Section.Limited {
			s.end = min(s.end, s.trim.Section.Limit)
		}
		s.rec, err = open(s.session())
		if err != nil {
			return err
		}
		view, err := s.rec.Section(recording.Section{Limited: true, Limit: s.end})
		if err == nil {
			s.points, s.length, err = view.CutPoints()
		}
		if err != nil {
			return fmt.Errorf("read cut points: %w", err)
		}
		formats = append(formats, view.Formats()...)
	}
	for _, f := range formats {
		if slices.ContainsFunc(formats, func(o recording.Format) bool { return !f.Fits(o) }) {
			return errCutCodecs
		}
	}
	return nil
}

// targets lists the keyframes to which the cut can move, in order. Their times are relative to the
// cut, and so are negative in the earlier replay. Keyframes that would leave a replay without any
// untrimmed media are omitted.
func (c *cut) targets() (all []recording.CutPoint) {
	for i, p := range c.earlier.points {
		keepsMedia := i > 0 && p.Time > c.earlier.trim.Start
		if p.Keyframe && keepsMedia {
			p.Time -= c.earlier.length
			all = append(all, p)
		}
	}
	for i, p := range c.later.points {
		keepsMedia := c.later.trim.End == 0 || p.Time < c.later.trim.End
		if i == 0 { // the cut as it is now
			p.Time = 0
			all = append(all, p)
		} else if p.Keyframe && keepsMedia {
			all = append(all, p)
		}
	}
	return all
}

// nearestTarget returns the target that is closest to offset. ok is false if offset is out of range.
func (c *cut) nearestTarget(offset time.Duration) (target recording.CutPoint, ok bool) {
	targets := c.targets()
	if len(targets) == 0 {
		return target, false
	}
	earliest := targets[0].Time - snapTolerance
	latest := targets[len(targets)-1].Time + snapTolerance
	if offset < earliest || offset > latest {
		return target, false
	}
	return slices.MinFunc(targets, func(a, b recording.CutPoint) int {
		return cmp.Compare((a.Time - offset).Abs(), (b.Time - offset).Abs())
	}), true
}

// direction returns the replay that loses media if the cut moves by offset, and the one that gains it.
func (c *cut) direction(offset time.Duration) (from, to *side) {
	if offset < 0 {
		return &c.earlier, &c.later
	}
	return &c.later, &c.earlier
}
