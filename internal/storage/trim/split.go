package trim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

var errNoRoom = errors.New("not enough free disk space")

// chooseFormat returns the format in which viewers see most of the source. A fallback only breaks
// ties. If the recording may contain a fallback that is not marked, the first format is chosen,
// because a fallback never starts a broadcast.
func chooseFormat(rec *recording.Recording, section recording.Section, unmarked bool) (kept recording.Format, longest recording.Summary, err error) {
	var most time.Duration
	for _, section.Format = range rec.Formats() {
		view, err := rec.Section(section)
		if err != nil {
			return kept, longest, err
		}
		source, sum := view.SourceDuration(recording.Format{}), view.Summary()
		if source > most || source == most && sum.Duration > longest.Duration {
			if kept, longest, most = section.Format, sum, source; unmarked {
				break
			}
		}
	}
	return kept, longest, nil
}

// planSplit returns a command without parts, and the formats that become parts. A format that only
// the fallback has is left out. hasFallback reports whether the stream has a fallback now.
func planSplit(v *catalog.Video, rec *recording.Recording, old Trim, hasFallback bool) (c split, others []recording.Format, err error) {
	unmarked := hasFallback && !slices.ContainsFunc(rec.Runs(media.Main), func(r recording.Run) bool { return r.Fallback })
	kept, longest, err := chooseFormat(rec, old.Section, unmarked)
	if err != nil {
		return c, nil, err
	}
	for _, f := range rec.Formats() {
		view, err := rec.Section(recording.Section{Format: f})
		if err != nil {
			return c, nil, err
		}
		if view.SourceDuration(kept) > 0 {
			others = append(others, f)
		}
	}
	all, err := rec.Section(recording.Section{Format: kept})
	if err != nil {
		return c, nil, err
	}
	whole, recorded, wholeErr := rec.CutPoints()
	points, length, err := all.CutPoints()
	if err = errors.Join(wholeErr, err); err != nil {
		return c, nil, fmt.Errorf("read cut points: %w", err)
	}
	section, gaps, trimmed := old.Section, findGaps(whole, points, recorded, length), old.Start+old.End > 0
	section.Format, section.Modified = kept, 0
	c = split{
		Trim:     set{Session: v.Recordings[0].Session, Section: encodeSection(section, gaps), Duration: longest.Duration, OldDescription: v.Description},
		Modified: old.Section.Modified, Kept: tracksOf(longest),
		Private: trimmed || unmarked, // the parts are not trimmed, and may be the fallback
	}
	if trimmed { // the same segments, at their times without the other formats
		inside := func(p recording.CutPoint) bool { return section.Contains(p.Position) }
		first := max(slices.IndexFunc(points, inside), 0)
		if first > 0 {
			c.Trim.Start = points[first].Time
		}
		if n := slices.IndexFunc(points[first:], func(p recording.CutPoint) bool { return !inside(p) }); n > 0 {
			c.Trim.End = points[first+n].Time
		}
	}
	base, start := old.baseDescription(v, recorded)
	c.Trim.BaseStart = gaps.Skip(start)
	c.Trim.BaseDescription = remapChapters(base, func(t time.Duration) time.Duration { return gaps.Skip(start+t) - c.Trim.BaseStart }, recorded)
	c.Trim.NewDescription = shiftChapters(c.Trim.BaseDescription, c.Trim.BaseStart-c.Trim.Start, c.Trim.Duration, length)
	return c, others, nil
}

func tracksOf(s recording.Summary) tracks {
	return tracks{s.Width, s.Height, s.Rate, s.HasVideo, s.HasAudio}
}

// commit copies each format into a recording of its own, and proposes c with these parts. Several
// nodes may do so at once. The first command wins, and the other nodes remove their copies.
func (s *Splitter) commit(ctx context.Context, v *catalog.Video, rec *recording.Recording, c split, formats []recording.Format) (err error) {
	for _, f := range formats {
		c.Parts = append(c.Parts, part{Video: uuid.NewString(), Session: uuid.NewString(), Label: f.String(), Section: encodeSection(recording.Section{Format: f}, nil)})
		if err = s.copy(ctx, rec, f, &c.Parts[len(c.Parts)-1]); err != nil {
			break
		}
	}
	if err == nil {
		_, err = s.proposer.Propose(ctx, c)
		if err != nil && !state.IsRefusal(err) && (!errors.Is(err, state.ErrUnavailable) || errors.Is(err, state.ErrUnknownOutcome)) {
			return err // it may still be applied, so the copies stay
		}
	}
	if err != nil {
		for _, p := range c.Parts {
			err = errors.Join(err, s.Files.Remove(p.Session))
		}
		if now, getErr := s.Get(ctx, c.Trim.Session); getErr == nil && now.Section.Modified != c.Modified {
			return errLater
		}
		return err
	}
	s.Replicas.Wake()
	for _, p := range c.Parts {
		s.Thumbnails.Want(p.Video)
		s.Log.Info("codec changed during broadcast; saved as a separate replay", "video", v.UUID, "part", p.Video, "format", p.Label)
	}
	return nil
}

// copy writes a part's recording and fills in its description.
func (s *Splitter) copy(ctx context.Context, rec *recording.Recording, f recording.Format, p *part) error {
	view, err := rec.Section(recording.Section{Format: f})
	if err != nil {
		return err
	}
	var size int64
	for _, id := range view.Renditions() {
		size += view.Extent(id).Bytes
	}
	if free, ok := s.Files.Free(); !ok || free < size {
		return errNoRoom
	}
	dir, err := s.Files.Begin(p.Session)
	if err != nil {
		return err
	}
	if err := errors.Join(view.CopyTo(ctx, dir), s.Files.Settle(p.Session)); err != nil {
		return err
	}
	sum := view.Summary()
	p.Duration, p.Bytes, p.Tracks = sum.Duration, s.Files.Size(p.Session), tracksOf(sum)
	return nil
}
