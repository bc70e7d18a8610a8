package timeline

import (
	"slices"
	"time"

	"shoal/internal/storage/trim"
)

// This file decides which video each target of an edit gets, with its links and comments.

// sameCut is how far apart the times of one cut can be. It is less than any segment.
const sameCut = 500 * time.Millisecond

// A claim asks for a target to get the video of a source, or one that an earlier edit has joined.
type claim struct {
	target int
	video  string
	source int // trim.NewVideo for a joined video

	isStream  bool    // deleting a one-time stream's video would delete its sessions
	undoes    int64   // Number of the video's former part with the same start, end and talk, or 0
	hasTalk   bool    // the target has the video's talk
	likeness  float64 // of the target and the former part of the video that is most like it
	isAllowed bool    // the target is not a break or an unrecorded talk
	visible   time.Duration
	length    time.Duration
}

// rank is compared element by element, and the highest wins.
func (c *claim) rank() []float64 {
	weight := map[bool]float64{true: 1}
	return []float64{
		weight[c.isStream],
		float64(c.undoes),
		weight[c.source != trim.NewVideo],
		weight[c.hasTalk],
		c.likeness,
		weight[c.isAllowed],
		c.visible.Seconds(),
		c.length.Seconds(),
	}
}

// assignVideos grants the claims in order of rank. A target gets at most one video.
func (p *planner) assignVideos() {
	granted := grant(slices.Concat(p.claimsOfSources(), p.claimsOfJoined()))
	// An edit must keep one of its sources' videos.
	if !slices.ContainsFunc(granted, func(c claim) bool { return c.source != trim.NewVideo }) {
		granted = grant(p.claimsOfSources())
	}
	for _, c := range granted {
		t := &p.recut.Targets[c.target]
		t.Keeps = c.source
		if c.source == trim.NewVideo {
			last, _ := p.findFormer(c.video, anyPart)
			t.Return(last)
		}
	}
}

func grant(claims []claim) (granted []claim) {
	slices.SortStableFunc(claims, func(a, b claim) int { return slices.Compare(b.rank(), a.rank()) })
	for _, c := range claims {
		if !slices.ContainsFunc(granted, func(g claim) bool { return g.target == c.target || g.video == c.video }) {
			granted = append(granted, c)
		}
	}
	return granted
}

// claimsOfSources returns a claim for each piece.
func (p *planner) claimsOfSources() (claims []claim) {
	for i, t := range p.recut.Targets {
		for _, piece := range t.Pieces {
			e := p.entries[piece.Source]
			start, end := e.source.Visible()
			c := p.newClaim(i, e.Video, e.Talk)
			c.source, c.isStream = piece.Source, e.Video == p.stream.UUID
			c.visible, c.length = max(min(piece.End, end)-max(piece.Start, start), 0), piece.End-piece.Start
			claims = append(claims, c)
		}
	}
	return claims
}

// claimsOfJoined returns a claim for each target that is like a joined video, or has its talk and some
// of its media.
func (p *planner) claimsOfJoined() (claims []claim) {
	isSeen := map[string]bool{}
	for _, e := range p.entries {
		isSeen[e.Video] = true
	}
	for _, last := range p.history {
		if isSeen[last.Video] {
			continue
		}
		isSeen[last.Video] = true
		for i := range p.recut.Targets {
			t := &p.recut.Targets[i]
			c := p.newClaim(i, last.Video, last.Talk)
			c.length = p.periodOf(t).overlap(formerPeriod(last))
			if t.IsCopied() && (c.likeness > 0 || c.hasTalk && c.length > 0) {
				claims = append(claims, c)
			}
		}
	}
	return claims
}

func (p *planner) newClaim(target int, video, talk string) claim {
	t := &p.recut.Targets[target]
	c := claim{
		target:    target,
		video:     video,
		source:    trim.NewVideo,
		hasTalk:   t.Talk != "" && t.Talk == talk,
		isAllowed: !slices.Contains(p.refused, t.Talk),
	}
	if f, ok := p.findFormer(video, p.undoneBy(t)); ok {
		c.undoes = f.Number
	}
	for _, f := range p.history {
		if f.Video == video {
			c.likeness = max(c.likeness, p.periodOf(t).likeness(formerPeriod(f)))
		}
	}
	return c
}

// findFormer returns the latest former part of a video that matches.
func (p *planner) findFormer(video string, matches func(trim.FormerPart) bool) (trim.FormerPart, bool) {
	i := slices.IndexFunc(p.history, func(f trim.FormerPart) bool { return f.Video == video && matches(f) })
	if i < 0 {
		return trim.FormerPart{}, false
	}
	return p.history[i], true
}

func anyPart(trim.FormerPart) bool { return true }

// undoneBy matches the former parts that have a target's start, end and talk.
func (p *planner) undoneBy(t *trim.Target) func(trim.FormerPart) bool {
	now := p.periodOf(t)
	return func(f trim.FormerPart) bool {
		return f.Talk == t.Talk && f.Start.Sub(now.Start).Abs() < sameCut && f.End.Sub(now.End).Abs() < sameCut
	}
}

// videoOf returns the UUID of the video that a target keeps or gets back, or "" if it gets a new one.
func (p *planner) videoOf(t *trim.Target) string {
	switch {
	case t.Keeps != trim.NewVideo:
		return p.entries[t.Keeps].Video
	case t.Undo.Returns != nil:
		return t.Undo.Returns.Video
	}
	return ""
}

func (p *planner) periodOf(t *trim.Target) Period {
	start, end := t.Period(p.recut.Sources)
	return Period{Start: start, End: end}
}

func formerPeriod(f trim.FormerPart) Period { return Period{Start: f.Start, End: f.End} }

// likeness returns the share of two periods' time that is in both, or 0 if that is not over half.
func (p Period) likeness(o Period) float64 {
	shared := p.overlap(o)
	either := p.length() + o.length() - shared
	if 2*shared <= either {
		return 0
	}
	return shared.Seconds() / either.Seconds()
}
