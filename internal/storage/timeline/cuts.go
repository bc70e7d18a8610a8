package timeline

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/trim"
)

// A part is one replay on a stream's timeline, and an edit lists the parts that the user wants by their
// times of day. This file turns those times into ranges of segments.

// cut is a place between two segments. A cut between two parts is at the start of the second.
type cut struct {
	part    int           // index in view.parts, or len(view.parts) for the end of the timeline
	segment uint64        // 0 at the part's start
	offset  time.Duration // from the start of the part's recording
}

func (c cut) compare(o cut) int {
	return cmp.Or(cmp.Compare(c.part, o.part), cmp.Compare(c.segment, o.segment))
}

// draft is a part as it will be. Its pieces name their sources by their indexes in view.parts.
type draft struct {
	WantedPart
	pieces []trim.Piece
	isRest bool // the edit does not list it, but leaves its media over from an old part
}

// cutter finds cuts. It keeps the keyframes of one part at a time, because the cuts come in order.
type cutter struct {
	*view
	loaded    *entry
	keyframes []recording.CutPoint
}

// nearest returns the cut that is nearest to a time.
func (c *cutter) nearest(ctx context.Context, t time.Time) (cut, error) {
	// Find the last part that starts before t.
	i := sort.Search(len(c.parts), func(i int) bool { return !c.parts[i].Start.Before(t) }) - 1
	if i < 0 {
		return cut{}, nil
	}
	e, end := c.parts[i], cut{part: i + 1} // the part, and the cut at its end
	if err := c.open(ctx, e); err != nil {
		return end, err
	}
	switch {
	case !t.Before(e.End):
		return end, nil
	// A locked part cannot be divided, so t must be close to one of its ends.
	case e.locked != "" && t.Sub(e.Start) < trim.MinGap:
		return cut{part: i}, nil
	case e.locked != "" && e.End.Sub(t) < trim.MinGap:
		return end, nil
	case e.locked != "":
		return end, lockError(e)
	}
	if c.loaded != e {
		keyframes, err := e.source.Keyframes()
		if err != nil {
			return end, err
		}
		c.loaded, c.keyframes = e, keyframes
	}
	// Choose the nearest of the part's start, its keyframes and its end.
	offset := e.source.OffsetAt(t)
	best, distance := cut{part: i}, offset // the part's start is offset away from t
	for _, p := range c.keyframes {
		if d := (p.Time - offset).Abs(); d < distance {
			best, distance = cut{part: i, segment: p.Number, offset: p.Time}, d
		}
	}
	if e.source.Duration-offset < distance {
		return end, nil
	}
	return best, nil
}

// drafts returns the wanted parts that have media, and the rests of the parts that they cover partly.
func (v *view) drafts(ctx context.Context, wanted []WantedPart) (all []draft, err error) {
	c := &cutter{view: v}
	var previous cut // the end of the last draft
	for i, w := range wanted {
		overlapsPrevious := i > 0 && w.Start.Before(wanted[i-1].End)
		if !w.Start.Before(w.End) || overlapsPrevious {
			return nil, api.Invalid("parts", "must be in order, and must not be empty or overlap")
		}
		if v.isRunningPart(w) {
			continue
		}
		from, err := c.nearest(ctx, w.Start)
		if err != nil {
			return nil, err
		}
		to, err := c.nearest(ctx, w.End)
		if err != nil {
			return nil, err
		}
		if from.compare(to) >= 0 { // no media lies between the cuts
			continue
		}
		// Open the parts that have its media. If to lies inside a part, nearest has opened that one.
		for _, e := range v.parts[from.part:to.part] {
			if err := v.open(ctx, e); err != nil {
				return nil, err
			}
		}
		all = append(all, v.rests(previous, from)...)
		all = append(all, draft{WantedPart: w, pieces: v.pieces(from, to)})
		previous = to
	}
	if len(all) == 0 {
		return nil, api.Invalid("parts", "must contain some of the recording")
	}
	return append(all, v.rests(previous, cut{part: len(v.parts)})...), nil
}

// isRunningPart reports whether w is the part that is still being recorded, left as it is. That part has
// no video yet. It is recognized by its start, because it has grown since the client saw it.
func (v *view) isRunningPart(w WantedPart) bool {
	return slices.ContainsFunc(v.parts, func(e *entry) bool { return e.Video == "" && e.Start.Equal(w.Start) && e.Talk == w.Talk })
}

// rests returns a draft for each piece between two cuts that is not a whole part. Whole parts that
// nobody has listed stay as they are.
func (v *view) rests(from, to cut) (all []draft) {
	for _, p := range v.pieces(from, to) {
		if !p.IsWhole() {
			all = append(all, draft{pieces: []trim.Piece{p}, isRest: true})
		}
	}
	return all
}

// pieces returns the media between two cuts, as one piece for each part that it touches.
func (v *view) pieces(from, to cut) (all []trim.Piece) {
	for at := from; at.compare(to) < 0; at = (cut{part: at.part + 1}) {
		p := trim.Piece{Source: at.part, From: at.segment, To: catalog.NoEndSegment, Start: at.offset}
		if at.part == to.part {
			p.To, p.End = to.segment, to.offset
		} else if source := v.parts[at.part].source; source != nil {
			p.End = source.Duration
		}
		all = append(all, p)
	}
	return all
}
