package trim

import (
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// chooseFormat returns the format that the original replay keeps, and that format's summary. It
// chooses the format with the most media from the stream's source. Media from the fallback, the
// video that plays while the source is disconnected, only breaks ties.
//
// The last argument is true if some runs do not record whether they came from the source or the
// fallback. In that case chooseFormat picks the first format that may have come from the source,
// because a broadcast never starts with the fallback.
func chooseFormat(rec *recording.Recording, section recording.Section, unmarked bool) (kept recording.Format, longest recording.Summary, err error) {
	var maxDuration time.Duration
	for _, section.Format = range rec.Formats() {
		view, err := rec.Section(section)
		if err != nil {
			return kept, longest, err
		}
		source, total := view.SourceDuration(recording.Format{}), view.Summary()
		if source > maxDuration || source == maxDuration && total.Duration > longest.Duration {
			if kept, longest, maxDuration = section.Format, total, source; unmarked && source > 0 {
				break
			}
		}
	}
	return kept, longest, nil
}

// timeline describes a recording that is limited to one format.
type timeline struct {
	points []recording.CutPoint
	length time.Duration
	gaps   Gaps
}

// convertChapters converts a description's chapter times to this timeline. The input times are
// relative to the given start time in the whole recording. The converted times are relative to the
// returned start time.
func (l timeline) convertChapters(description string, start, recorded time.Duration) (string, time.Duration) {
	moved := l.gaps.ToReplayTime(start)
	return remapChapters(description, func(t time.Duration) time.Duration { return l.gaps.ToReplayTime(start+t) - moved }, recorded), moved
}

// planSplit returns the command that splits a replay by format. The caller must still copy the
// media of the command's parts. No part is created for a format that occurs only in fallback media.
func planSplit(v *catalog.Video, rec *recording.Recording, old Trim) (c splitReplay, err error) {
	unmarked := slices.ContainsFunc(rec.Runs(media.Main), func(r recording.Run) bool { return r.Feed == "" })
	kept, longest, err := chooseFormat(rec, old.Section, unmarked)
	if err != nil {
		return c, err
	}
	whole, recorded, err := rec.CutPoints()
	if err != nil {
		return c, fmt.Errorf("read cut points: %w", err)
	}
	c = splitReplay{
		Trim:     setTrim{Session: v.Recordings[0].Session, Duration: longest.Duration, OldDescription: v.Description},
		Modified: old.Section.Modified, Kept: tracksOf(longest),
		// The new parts are private if they could reveal media that the owner trimmed away, or if
		// they may consist of fallback media.
		Private: old.Start+old.End > 0 || unmarked,
	}
	base, start := old.baseDescription(v, recorded)
	for _, f := range rec.Formats() {
		view, err := rec.Section(recording.Section{Format: f})
		if err != nil {
			return c, err
		}
		var l timeline
		if l.points, l.length, err = view.CutPoints(); err != nil {
			return c, fmt.Errorf("read cut points: %w", err)
		}
		l.gaps = findGaps(whole, l.points, recorded, l.length)
		description, from := l.convertChapters(base, start, recorded)
		if f == kept {
			section := recording.Section{From: old.Section.From, To: old.Section.To, Format: f}
			c.Trim.Section = storedSection{Section: section, Gaps: l.gaps}.encode()
			c.Trim.Start, c.Trim.End = l.bounds(section)
			c.Trim.BaseDescription, c.Trim.BaseStart = description, from
			c.Trim.NewDescription = shiftChapters(description, from-c.Trim.Start, c.Trim.Duration, l.length)
		} else if view.SourceDuration(kept) > 0 {
			p := replayPart{
				Video: uuid.NewString(), Session: uuid.NewString(), Label: f.String(), format: f,
				Section:     storedSection{recording.Section{Format: f}, l.gaps, c.Trim.Session}.encode(),
				Description: shiftChapters(description, from, l.length, l.length),
			}
			c.Parts = append(c.Parts, p)
		}
	}
	return c, nil
}

// bounds returns Trim.Start and Trim.End for a section.
func (l timeline) bounds(s recording.Section) (start, end time.Duration) {
	inside := func(p recording.CutPoint) bool { return s.Contains(p.Position) }
	first := max(slices.IndexFunc(l.points, inside), 0)
	if first > 0 {
		start = l.points[first].Time
	}
	if n := slices.IndexFunc(l.points[first:], func(p recording.CutPoint) bool { return !inside(p) }); n > 0 {
		end = l.points[first+n].Time
	}
	return start, end
}

func tracksOf(s recording.Summary) trackInfo {
	return trackInfo{s.Width, s.Height, s.Rate, s.HasVideo, s.HasAudio}
}
