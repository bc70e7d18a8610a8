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
// hasUnmarkedRuns is true if some runs of segments do not record whether they came from the source or
// the fallback. In that case chooseFormat picks the first format that may have come from the source,
// because a broadcast never starts with the fallback.
func chooseFormat(
	rec *recording.Recording,
	formats []recording.Format,
	section recording.Section,
	hasUnmarkedRuns bool,
) (kept recording.Format, keptSummary recording.Summary, err error) {
	var maxSourceDuration time.Duration
	for _, section.Format = range formats {
		view, err := rec.Section(section)
		if err != nil {
			return kept, keptSummary, err
		}
		sourceDuration := view.SourceDuration(recording.Format{}) // excluding no format
		total := view.Summary()
		winsTie := sourceDuration == maxSourceDuration && total.Duration > keptSummary.Duration
		if sourceDuration > maxSourceDuration || winsTie {
			kept, keptSummary, maxSourceDuration = section.Format, total, sourceDuration
			if hasUnmarkedRuns && sourceDuration > 0 {
				break
			}
		}
	}
	return kept, keptSummary, nil
}

// splitSource is the untrimmed video that is to be split; it is unrelated to the stream's source.
// After an earlier split, it is already limited to one format.
type splitSource struct {
	rec    *recording.Recording // the whole recording
	trim   Trim
	points []recording.CutPoint
	length time.Duration
	// description is the text as the owner last wrote it. Its chapters count from descriptionStart.
	description      string
	descriptionStart time.Duration
}

// timeline describes a recording that is limited to one format.
type timeline struct {
	format recording.Format
	view   *recording.Recording
	points []recording.CutPoint
	length time.Duration
	gaps   Gaps
	// description has the chapters in this timeline, relative to descriptionStart.
	description      string
	descriptionStart time.Duration
}

// timelineOf returns the timeline of one of the source's formats.
func (s *splitSource) timelineOf(format recording.Format) (tl timeline, err error) {
	tl.format = format
	if tl.view, err = s.rec.Section(recording.Section{Format: format}); err != nil {
		return tl, err
	}
	if tl.points, tl.length, err = tl.view.CutPoints(); err != nil {
		return tl, fmt.Errorf("read cut points: %w", err)
	}
	// A gap is a period that this timeline leaves out because it has another format. newGaps has only
	// those of this split, and converts the chapters' times from the splitSource to this timeline.
	newGaps := findGaps(s.points, tl.points, s.length, tl.length)
	tl.descriptionStart = newGaps.ToReplayTime(s.descriptionStart)
	convert := func(t time.Duration) time.Duration {
		return newGaps.ToReplayTime(s.descriptionStart+t) - tl.descriptionStart
	}
	tl.description = remapChapters(s.description, convert, s.length)

	// Captions keep the times of the whole recording, so the stored gaps must also include those of
	// earlier splits. Convert s.points back to those times before comparing them.
	wholePoints := slices.Clone(s.points)
	for i := range wholePoints {
		wholePoints[i].Time = s.trim.Gaps.ToRecordingTime(wholePoints[i].Time)
	}
	tl.gaps = findGaps(wholePoints, tl.points, s.trim.Gaps.ToRecordingTime(s.length), tl.length)
	return tl, nil
}

// trimmed returns the command that applies the source's trim to a timeline. It lacks the session
// and the old description, and its duration is 0 if the trim leaves nothing. origin is the session of
// the replay from which the video was split off, or "".
func (s *splitSource) trimmed(tl timeline, origin string) (setTrim, error) {
	section := recording.Section{From: s.trim.Section.From, To: s.trim.Section.To, Format: tl.format}
	// The duration also leaves out the segments from Limit on, which belong to a talk that must not be
	// recorded. That limit is not stored with the section.
	limited := section
	limited.Limited, limited.Limit = s.trim.Section.Limited, s.trim.Section.Limit
	view, err := s.rec.Section(limited)
	if err != nil {
		return setTrim{}, err
	}
	trim := setTrim{
		Section:         storedSection{Section: section, Gaps: tl.gaps, Origin: origin}.encode(),
		Duration:        view.Summary().Duration,
		BaseDescription: tl.description,
		BaseStart:       tl.descriptionStart,
	}
	trim.Start, trim.End = tl.bounds(section)
	trim.NewDescription = shiftChapters(tl.description, tl.descriptionStart-trim.Start, trim.Duration, tl.length)
	return trim, nil
}

// addPart adds a new video for a timeline to the command. If the replay is trimmed, so is the part.
func (s *splitSource) addPart(cmd *splitReplayV3, tl timeline, label string) error {
	origin := cmd.Trim.Session
	part := replayPart{
		Video: uuid.NewString(), Session: uuid.NewString(), Label: label, format: tl.format,
		Section:     storedSection{Section: recording.Section{Format: tl.format}, Gaps: tl.gaps, Origin: origin}.encode(),
		Description: shiftChapters(tl.description, tl.descriptionStart, tl.length, tl.length),
	}
	cmd.Parts = append(cmd.Parts, part)
	if s.trim.Start+s.trim.End == 0 { // neither end is trimmed
		return nil
	}
	trim, err := s.trimmed(tl, origin)
	if err != nil {
		return err
	}
	if trim.Duration == 0 {
		cmd.Private = true // the owner has trimmed all of this part away
		return nil
	}
	trim.Session, trim.OldDescription = part.Session, part.Description
	cmd.PartTrims = append(cmd.PartTrims, trim)
	return nil
}

// planSplit returns the command that splits a replay by format. The caller must still copy the
// media of the command's parts. No part is created for a format that occurs only in fallback media.
func planSplit(v *catalog.Video, rec *recording.Recording, current Trim) (cmd splitReplayV3, err error) {
	untrimmed, err := rec.Section(recording.Section{Format: current.Section.Format})
	if err != nil {
		return cmd, err
	}
	formats := untrimmed.Formats()
	hasUnmarkedRuns := slices.ContainsFunc(untrimmed.Runs(media.Main), func(r recording.Run) bool { return r.Feed == "" })
	kept, keptSummary, err := chooseFormat(rec, formats, current.Section, hasUnmarkedRuns)
	if err != nil {
		return cmd, err
	}
	source := splitSource{rec: rec, trim: current}
	if source.points, source.length, err = untrimmed.CutPoints(); err != nil {
		return cmd, fmt.Errorf("read cut points: %w", err)
	}
	base := current.base(v.Description, v.Duration, source.length)
	source.description, source.descriptionStart = base.Text, base.Start

	keptTimeline, err := source.timelineOf(kept)
	if err != nil {
		return cmd, err
	}
	if cmd.Trim, err = source.trimmed(keptTimeline, current.Origin); err != nil {
		return cmd, err
	}
	cmd.Trim.Session, cmd.Trim.OldDescription = v.Recordings[0].Session, v.Description
	cmd.Modified, cmd.Kept = current.Section.Modified, tracksOf(keptSummary)
	// The new parts are private if they could reveal an unrecorded talk (Limited), or may consist of
	// fallback media.
	cmd.Private = current.Section.Limited || hasUnmarkedRuns
	for _, format := range formats {
		// Each other format becomes a part if it has media from the source that the kept format
		// lacks.
		tl, err := source.timelineOf(format)
		if err == nil && format != kept && tl.view.SourceDuration(kept) > 0 {
			err = source.addPart(&cmd, tl, label(format, kept, formats))
		}
		if err != nil {
			return cmd, err
		}
	}
	return cmd, nil
}

// bounds returns Trim.Start and Trim.End for a section, as times in this timeline. Each is 0 if the
// section does not trim that end.
func (tl timeline) bounds(s recording.Section) (start, end time.Duration) {
	inside := func(p recording.CutPoint) bool { return s.Contains(p.Position) }
	first := max(slices.IndexFunc(tl.points, inside), 0)
	if first > 0 {
		start = tl.points[first].Time
	}
	if n := slices.IndexFunc(tl.points[first:], func(p recording.CutPoint) bool { return !inside(p) }); n > 0 {
		end = tl.points[first+n].Time
	}
	return start, end
}

func tracksOf(s recording.Summary) trackInfo {
	return trackInfo{Width: s.Width, Height: s.Height, Rate: s.Rate, Video: s.HasVideo, Audio: s.HasAudio}
}
