package aircheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/trim"
)

const (
	// minGap is the shortest gap that is reported. A change of source takes less.
	minGap = 2 * time.Second
	// recorderLag is how long a running recording may lack the latest media without that being a gap.
	recorderLag = 15 * time.Second
)

// Period is a range of time that includes Start but not End.
type Period struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

func (p Period) overlaps(o Period) bool { return p.Start.Before(o.End) && o.Start.Before(p.End) }

// Gap is a period that the archive lacks.
type Gap struct {
	Period
	Reason string `json:"reason" enum:"unrecorded,deleted,unavailable" doc:"The station was off the air or not recording, the recording was deleted, or this server cannot read it now."`
}

// Values of Gap.Reason.
const (
	gapUnrecorded  = "unrecorded"
	gapDeleted     = "deleted"
	gapUnavailable = "unavailable"
)

// selection is what the archive has of a period.
type selection struct {
	period   Period
	clips    []clip   // in order, and widened to whole segments
	missing  []Gap    // the sessions that are deleted or unavailable
	required []string // the recordings that another node must have to serve the period instead
}

// isComplete reports whether this node can read all that the archive has of the period.
func (s *selection) isComplete() bool {
	return !slices.ContainsFunc(s.missing, func(g Gap) bool { return g.Reason == gapUnavailable })
}

// selectPeriod finds a station's media in a period. It includes what trims hide, because listeners heard that too.
func (a *Archive) selectPeriod(ctx context.Context, stream int64, p Period) (*selection, error) {
	sessions, err := a.sessions(ctx, stream, p)
	if err != nil {
		return nil, err
	}
	selected := &selection{period: p}
	for _, s := range sessions {
		if err := a.addSession(selected, s); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(selected.clips, byTime)
	slices.SortStableFunc(selected.missing, func(x, y Gap) int { return x.Start.Compare(y.Start) })
	return selected, nil
}

// addSession adds a session's media in the selected period, and a gap if some of it is deleted or
// unavailable.
func (a *Archive) addSession(selected *selection, s session) error {
	// A session just outside the period may add clips, because its dates are not exact, but it
	// causes no gap.
	isNeeded := s.overlaps(selected.period)
	if s.hasDeleted && isNeeded {
		selected.missing = append(selected.missing, Gap{Period: s.Period, Reason: gapDeleted})
	}
	var clips []clip
	for _, src := range s.sources {
		isRequired := isNeeded && !src.isOptional
		if isRequired {
			selected.required = append(selected.required, src.recording)
		}
		more, err := a.clipsOf(src)
		switch {
		case err == nil:
			clips = append(clips, more...)
		case !trim.IsUnavailable(err):
			return fmt.Errorf("read recording %s: %w", src.recording, err)
		case isRequired:
			selected.missing = append(selected.missing, Gap{Period: s.Period, Reason: gapUnavailable})
		}
	}
	slices.SortStableFunc(clips, byPosition)
	setStartTimes(clips, s)
	for _, c := range clips {
		part, ok, err := c.Overlapping(selected.period.Start.Sub(c.start), selected.period.End.Sub(c.start))
		if err != nil {
			return fmt.Errorf("read recording %s: %w", c.source.recording, err)
		}
		if ok {
			selected.clips = append(selected.clips, c.with(part))
		}
	}
	return nil
}

// clipsOf returns a recording's clips. Their start times are not set yet.
func (a *Archive) clipsOf(src source) ([]clip, error) {
	if a.opts.Replicas.Truncated(src.recording) {
		return nil, replica.ErrIncomplete
	}
	rec, err := a.opts.Replicas.Open(src.recording)
	if err != nil {
		return nil, err
	}
	passages, err := rec.Passages()
	if err != nil {
		return nil, err
	}
	section, err := a.opts.Trims.Section(src.recording)
	if err != nil {
		return nil, err
	}
	// Ignore the owner's trim, and keep only the limit. That hides what belongs to the next session, or
	// must not be recorded.
	limit := recording.Section{Limited: section.Limited, Limit: section.Limit}
	var clips []clip
	for _, p := range passages {
		part, ok, err := p.Within(limit)
		if err != nil {
			return nil, err
		}
		if ok {
			clips = append(clips, clip{Passage: part, source: src})
		}
	}
	return clips, nil
}

// gaps returns the parts of the period up to now that have no media, in order.
func (s *selection) gaps(now time.Time) []Gap {
	var gaps []Gap
	covered := s.period.Start // the end of the media so far
	for i, c := range s.clips {
		if i == 0 || !c.Continues(s.clips[i-1].Passage) {
			gaps = append(gaps, s.explain(Period{Start: covered, End: c.start})...)
		}
		covered = later(covered, c.end())
	}
	return append(gaps, s.explain(Period{Start: covered, End: earlier(s.period.End, now.Add(-recorderLag))})...)
}

// explain divides a period without media by its reasons.
func (s *selection) explain(p Period) []Gap {
	var gaps []Gap
	// add extends the gaps to the given time.
	add := func(until time.Time, reason string) {
		until = earlier(until, p.End)
		if until.Sub(p.Start) < minGap {
			return
		}
		if n := len(gaps); n > 0 && gaps[n-1].Reason == reason {
			gaps[n-1].End = until
		} else {
			gaps = append(gaps, Gap{Period: Period{Start: p.Start, End: until}, Reason: reason})
		}
		p.Start = until
	}
	for _, m := range s.missing {
		add(m.Start, gapUnrecorded)
		add(m.End, m.Reason)
	}
	add(p.End, gapUnrecorded)
	return gaps
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// file is a series of clips that players can read as one file.
type file struct {
	clips  []clip
	format recording.Format
}

// filesOf divides clips wherever their format changes.
func filesOf(clips []clip) []file {
	var files []file
	for _, c := range clips {
		if n := len(files); n == 0 || !isSameCodec(files[n-1].format, c.Format()) {
			files = append(files, file{format: c.Format()})
		}
		f := &files[len(files)-1]
		f.clips = append(f.clips, c)
		// An unknown AAC configuration fits any other, so compare later clips with the first known
		// one.
		f.format.AAC = cmp.Or(f.format.AAC, c.Format().AAC)
	}
	return files
}

func isSameCodec(a, b recording.Format) bool {
	return a.Video == b.Video && a.Audio == b.Audio && a.Fits(b)
}

func (f file) passages() []recording.Passage {
	all := make([]recording.Passage, len(f.clips))
	for i, c := range f.clips {
		all[i] = c.Passage
	}
	return all
}

func (f file) period() Period {
	return Period{Start: f.clips[0].start, End: f.clips[len(f.clips)-1].end()}
}

// totals returns the playing time and the recorded size of some clips.
func totals(clips []clip) (length time.Duration, bytes int64) {
	for _, c := range clips {
		length, bytes = length+c.Duration(), bytes+c.Bytes()
	}
	return length, bytes
}
