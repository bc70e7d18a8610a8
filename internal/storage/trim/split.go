package trim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

var errNoRoom = errors.New("not enough free disk space")

// planSplit returns a command without parts, and the formats that become parts. The replay keeps
// the format that its viewers see most of.
func planSplit(rec *recording.Recording, session string, old Trim) (c split, others []recording.Format, err error) {
	var kept recording.Format
	var longest recording.Summary
	section, formats := old.Section, rec.Formats()
	for _, section.Format = range formats {
		view, err := rec.Section(section)
		if err != nil {
			return c, nil, err
		}
		if sum := view.Summary(); sum.Duration > longest.Duration {
			kept, longest = section.Format, sum
		}
	}
	all, err := rec.Section(recording.Section{Format: kept})
	if err != nil {
		return c, nil, err
	}
	section.Format, section.Modified = kept, 0
	encoded, err := json.Marshal(section)
	if err != nil {
		return c, nil, fmt.Errorf("encode section: %w", err)
	}
	c = split{
		Trim:     set{Session: session, Section: string(encoded), Duration: longest.Duration, BaseDescription: old.description, BaseStart: old.descriptionStart},
		Modified: old.Section.Modified, Kept: tracksOf(longest),
		Private: old.Start+old.End > 0, // the parts are not trimmed
	}
	if c.Private { // the same segments, at their times without the other formats
		points, _, err := all.CutPoints()
		if err != nil {
			return c, nil, fmt.Errorf("read cut points: %w", err)
		}
		inside := func(p recording.CutPoint) bool { return section.Contains(p.Position) }
		first := max(slices.IndexFunc(points, inside), 0)
		if first > 0 {
			c.Trim.Start = points[first].Time
		}
		if n := slices.IndexFunc(points[first:], func(p recording.CutPoint) bool { return !inside(p) }); n > 0 {
			c.Trim.End = points[first+n].Time
		}
	}
	return c, slices.DeleteFunc(formats, func(f recording.Format) bool { return f == kept }), nil
}

func tracksOf(s recording.Summary) tracks {
	return tracks{s.Width, s.Height, s.Rate, s.HasVideo, s.HasAudio}
}

// commit copies each format into a recording of its own, and proposes c with these parts. Several
// nodes may do so at once. The first command wins, and the other nodes remove their copies.
func (s *Splitter) commit(ctx context.Context, v *catalog.Video, rec *recording.Recording, c split, formats []recording.Format) (err error) {
	for _, f := range formats {
		c.Parts = append(c.Parts, part{Video: uuid.NewString(), Session: uuid.NewString(), Label: f.String()})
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
