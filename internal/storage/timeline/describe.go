package timeline

import (
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/storage/trim"
)

// Get returns a range of a stream's timeline.
func (s *Service) Get(ctx context.Context, stream *catalog.Video, mayManage Access, q Query) (Timeline, error) {
	// Read the progress first, so that a finished edit is reported with its result.
	progress := s.Progress(stream.UUID)
	v, err := s.load(ctx, stream, mayManage)
	if err != nil {
		return Timeline{}, err
	}
	privacy, err := s.Editor.Catalog.ReplayPrivacy(ctx, stream.UUID, "")
	if err != nil {
		return Timeline{}, err
	}
	listed := v.between(q.From, q.To)
	// Estimate the times of the talks that the crew did not mark during the broadcast.
	guess, err := v.guess(ctx, listed, q.Shift)
	if err != nil {
		return Timeline{}, err
	}
	parts := []Part{}
	for _, e := range listed {
		if err := v.open(ctx, e); err != nil {
			return Timeline{}, err
		}
		part := v.describe(e, guess.slots)
		if part.Former, err = v.formerParts(ctx, e); err != nil {
			return Timeline{}, err
		}
		parts = append(parts, part)
	}
	gaps, dropouts, err := s.separateDropouts(ctx, stream.ID, gapsOf(parts))
	if err != nil {
		return Timeline{}, err
	}
	return Timeline{
		Stream:   stream.UUID,
		Name:     stream.Name,
		Privacy:  int(privacy),
		Version:  v.version(),
		Parts:    parts,
		Earlier:  v.hasEarlier(listed, q),
		Gaps:     gaps,
		Dropouts: dropouts,
		Talks:    v.describeProgram(),
		Proposal: v.proposal(guess, listed),
		Edit:     progress,
	}, nil
}

// hasEarlier reports whether the stream has parts before the listed ones.
func (v *view) hasEarlier(listed []*entry, q Query) bool {
	if len(listed) > 0 {
		return listed[0] != v.parts[0]
	}
	return len(v.parts) > 0 && v.parts[0].Start.Before(q.From)
}

// describe returns an opened part as the API shows it. estimates has the talks' estimated times.
func (v *view) describe(e *entry, estimates []slot) Part {
	p := Part{
		Video:      e.Video,
		Title:      e.Name,
		Privacy:    int(e.Privacy),
		Start:      e.Start,
		End:        e.End,
		Spans:      []Span{{Start: e.Start, End: e.End}},
		Talk:       e.Talk,
		Audio:      !e.HasVideo,
		Locked:     e.locked,
		Unrecorded: v.unrecordedIn(e, e.period(), estimates),

		MayContainRefusedTalk: e.MayContainRefusedTalk(),
	}
	if e.locked == lockedMoved {
		p.Title = "" // the user may not be allowed to see it
	}
	if e.source == nil { // the recording cannot be played
		return p
	}
	p.Media, p.Spans = "/api/v1/shoal/videos/"+e.Video+"/trim/original.mp4", nil
	for _, span := range e.source.Spans {
		p.Spans = append(p.Spans, Span{Start: span.Start, End: span.End, Offset: span.Offset.Milliseconds()})
	}
	if start, end := e.source.Visible(); start > 0 || end < e.source.Duration {
		p.Trim = &Period{Start: e.source.StartAt(start), End: e.source.EndAt(end)}
	}
	// A part is not ready to publish if other talks are estimated to lie within it, because it still
	// has to be cut.
	hasOtherTalks := slices.ContainsFunc(estimates, func(s slot) bool { return s.talk != e.Talk && s.overlap(e.period()) > trim.MinGap })
	// v.refused lists the breaks, and the talks that must not be recorded.
	isRecordableTalk := e.Talk != "" && !slices.Contains(v.refused, e.Talk)
	p.Publishable = e.Privacy == catalog.Private && isRecordableTalk && len(p.Unrecorded) == 0 && !hasOtherTalks
	return p
}

// formerParts returns Part.Former, the latest first. It leaves out the talks that an edit cannot name.
func (v *view) formerParts(ctx context.Context, e *entry) (all []FormerPart, _ error) {
	if !e.Edited || e.locked != "" {
		return nil, nil
	}
	history, err := v.Editor.History(ctx, e.Video)
	for _, f := range history {
		if f.Talk == "" || v.indexOf(f.Talk) >= 0 || v.isPlaced(f.Talk) {
			all = append(all, FormerPart{Start: f.Start, End: f.End, Talk: f.Talk})
		}
	}
	return all, err
}

// gapsOf returns the times without media between and inside the parts.
func gapsOf(parts []Part) []Period {
	gaps := []Period{}
	var previous *Span
	for _, p := range parts {
		for i := range p.Spans {
			if previous != nil && p.Spans[i].Start.Sub(previous.End) >= trim.MinGap {
				gaps = append(gaps, Period{Start: previous.End, End: p.Spans[i].Start})
			}
			previous = &p.Spans[i]
		}
	}
	return gaps
}

func (v *view) describeProgram() []Talk {
	all := []Talk{}
	for _, t := range v.program {
		all = append(all, Talk{
			ID:          t.ID,
			Title:       t.Title,
			Speakers:    t.Speakers,
			Start:       t.Start,
			End:         t.End,
			Break:       v.isBreak(t.ID),
			DoNotRecord: v.isRefusal(t.ID),
			Started:     v.wasStarted(t.ID),
		})
	}
	return all
}
