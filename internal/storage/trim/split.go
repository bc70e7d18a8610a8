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
func chooseFormat(rec *recording.Recording, section recording.Section, hasUnmarkedRuns bool) (kept recording.Format, keptSummary recording.Summary, err error) {
	var maxDuration time.Duration
	for _, section.Format = range rec.Formats() {
		view, err := rec.Section(section)
		if err != nil {
			return kept, keptSummary, err
		}
		sourceDuration, total := view.SourceDuration(recording.Format{}), view.Summary()
		if sourceDuration > maxDuration || sourceDuration == maxDuration && total.Duration > keptSummary.Duration {
			kept, keptSummary, maxDuration = section.Format, total, sourceDuration
			if hasUnmarkedRuns && sourceDuration > 0 {
				break
			}
		}
	}
	return kept, keptSummary, nil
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
func (tl timeline) convertChapters(description string, start, recordingLength time.Duration) (string, time.Duration) {
	newStart := tl.gaps.ToReplayTime(start)
	return remapChapters(description, func(t time.Duration) time.Duration { return tl.gaps.ToReplayTime(start+t) - newStart }, recordingLength), newStart
}

// planSplit returns the command that splits a replay by format. The caller must still copy the
// media of the command's parts. No part is created for a format that occurs only in fallback media.
func planSplit(v *catalog.Video, rec *recording.Recording, current Trim) (cmd splitReplay, err error) {
	hasUnmarkedRuns := slices.ContainsFunc(rec.Runs(media.Main), func(r recording.Run) bool { return r.Feed == "" })
	kept, keptSummary, err := chooseFormat(rec, current.Section, hasUnmarkedRuns)
	if err != nil {
		return cmd, err
	}
	allPoints, recordingLength, err := rec.CutPoints()
	if err != nil {
		return cmd, fmt.Errorf("read cut points: %w", err)
	}
	cmd = splitReplay{
		Trim:     setTrim{Session: v.Recordings[0].Session, Duration: keptSummary.Duration, OldDescription: v.Description},
		Modified: current.Section.Modified, Kept: tracksOf(keptSummary),
		// The new parts are private if they could reveal media that the owner trimmed away, or if
		// they may consist of fallback media.
		Private: current.Start+current.End > 0 || current.Section.Limited || hasUnmarkedRuns,
	}
	base, start := current.baseDescription(v, recordingLength)
	for _, format := range rec.Formats() {
		view, err := rec.Section(recording.Section{Format: format})
		if err != nil {
			return cmd, err
		}
		var tl timeline
		if tl.points, tl.length, err = view.CutPoints(); err != nil {
			return cmd, fmt.Errorf("read cut points: %w", err)
		}
		tl.gaps = findGaps(allPoints, tl.points, recordingLength, tl.length)
		description, descriptionStart := tl.convertChapters(base, start, recordingLength)
		if format == kept {
			section := recording.Section{From: current.Section.From, To: current.Section.To, Format: format}
			cmd.Trim.Section = storedSection{Section: section, Gaps: tl.gaps}.encode()
			cmd.Trim.Start, cmd.Trim.End = tl.bounds(section)
			cmd.Trim.BaseDescription, cmd.Trim.BaseStart = description, descriptionStart
			cmd.Trim.NewDescription = shiftChapters(description, descriptionStart-cmd.Trim.Start, cmd.Trim.Duration, tl.length)
		} else if view.SourceDuration(kept) > 0 {
			p := replayPart{
				Video: uuid.NewString(), Session: uuid.NewString(), Label: format.String(), format: format,
				Section:     storedSection{Section: recording.Section{Format: format}, Gaps: tl.gaps, Origin: cmd.Trim.Session}.encode(),
				Description: shiftChapters(description, descriptionStart, tl.length, tl.length),
			}
			cmd.Parts = append(cmd.Parts, p)
		}
	}
	return cmd, nil
}

// bounds returns Trim.Start and Trim.End for a section.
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
