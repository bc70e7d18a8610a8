package timeline

import (
	"context"
	"slices"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/storage/trim"
)

// During a broadcast, the crew presses a button to start or end each talk, which normally cuts the
// recording into parts. This file estimates where the talks are for which that press is missing. It
// divides each day at its presses into runs, places the missed talks in those runs by their planned
// times and the shift (how late the program ran), and proposes the resulting slots as parts. An
// unrecorded talk (isRefusal) is one that is marked Do not record, but whose media may exist anyway.

const (
	// maxChangeover is the longest pause before the next talk that stays in a talk's part.
	maxChangeover = 15 * time.Minute
	// overrun is how long a talk is assumed to continue after its planned end, if the pause is longer.
	overrun = 5 * time.Minute
	// cutTolerance is how far a recording may run past a press without needing a cut; see package talks.
	cutTolerance = 10 * time.Second
)

// slot is the time of a talk, of a break, or of neither.
type slot struct {
	Period
	talk string // ID in the program; "" for neither
}

// run is the time from one press to the next.
type run struct {
	slot
	fixed           bool // a person has cut it, or it cannot be edited
	beginsBroadcast bool // it starts with the broadcast, so its talk may have been chosen in advance
}

// guess is what the presses and the timetable say about the parts that nobody has cut.
type guess struct {
	slots []slot
	shift shift // of the first talk that the timetable has placed
}

// isKnown reports whether the shift could be estimated. Its basis names the evidence that was used.
func (s shift) isKnown() bool { return s.basis != "" }

// guess places the talks of the days to which some parts belong. If manual is not nil, it is a shift in
// milliseconds that replaces the estimated ones.
func (v *view) guess(ctx context.Context, parts []*entry, manual *int64) (g guess, err error) {
	if len(v.program) == 0 {
		return g, nil
	}
	for _, d := range v.days() {
		if !slices.ContainsFunc(d.parts, func(e *entry) bool { return slices.Contains(parts, e) }) {
			continue
		}
		runs, err := v.runsOf(ctx, d)
		if err != nil {
			return g, err
		}
		for i, r := range runs {
			if r.fixed {
				continue
			}
			s := v.shiftAt(d, runs, i)
			if manual != nil {
				s = shift{by: time.Duration(*manual) * time.Millisecond, basis: basisManual}
			}
			missed := v.missedTalks(runs, i, s)
			if len(missed) > 0 && !g.shift.isKnown() {
				g.shift = s
			}
			g.slots = append(g.slots, v.divide(r, missed, s)...)
		}
	}
	return g, nil
}

// runsOf divides a day at its presses, also at those at which the recording was not cut.
func (v *view) runsOf(ctx context.Context, d *day) (all []run, err error) {
	for _, e := range d.parts {
		if err := v.open(ctx, e); err != nil {
			return nil, err
		}
		slots, err := v.pressedSlots(e)
		if err != nil {
			return nil, err
		}
		for i, s := range slots {
			r := run{slot: s, fixed: e.Manual || e.locked != "", beginsBroadcast: i == 0 && e.FirstSegment == 0}
			// Neighbors with the same talk, as after an outage, are one run.
			last := len(all) - 1
			continuesLast := last >= 0 && !r.fixed && !all[last].fixed && all[last].talk == r.talk
			if continuesLast {
				all[last].End = r.End
			} else {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

// pressedSlots divides a part at the presses that lie inside it, because the recording was not cut
// there. It does not divide a locked part, or an edited one, which runs past a press on purpose.
func (v *view) pressedSlots(e *entry) ([]slot, error) {
	all := []slot{{Period: e.period(), talk: e.Talk}}
	// If e.Recording differs from e.Session, the part no longer has its session's original recording.
	if e.locked != "" || e.Edited || e.Recording != e.Session {
		return all, nil
	}
	var keyframes []recording.CutPoint
	for _, press := range v.presses {
		// Presses are numbered in order, and e.Mark is the number of the one at which the part began.
		if press.Number <= e.Mark || !e.source.HasSegment(press.Segment) {
			continue
		}
		if keyframes == nil {
			var err error
			if keyframes, err = e.source.Keyframes(); err != nil {
				return nil, err
			}
		}
		// Divide at the first keyframe from the press on, unless that is close to the part's end.
		i := slices.IndexFunc(keyframes, func(p recording.CutPoint) bool { return p.Number >= press.Segment })
		if i < 0 || e.source.Duration-keyframes[i].Time <= cutTolerance {
			continue
		}
		at := e.source.StartAt(keyframes[i].Time)
		all[len(all)-1].End = at
		all = append(all, slot{Period: Period{Start: at, End: e.End}, talk: press.Talk})
	}
	return slices.DeleteFunc(all, func(s slot) bool { return s.length() <= 0 }), nil
}

// missedTalks returns the planned times of the talks that nobody started, and that fall into a run.
// They must lie between the talks before and after that run in the program.
func (v *view) missedTalks(runs []run, index int, s shift) (missed []slot) {
	if !s.isKnown() {
		return nil // without the shift, the planned times say nothing
	}
	first, end := v.candidateRange(runs, index)
	for _, t := range v.program[first:end] {
		planned := Period{Start: t.Start.Add(s.by).UTC(), End: t.End.Add(s.by).UTC()}
		// A small overlap may only mean that the run's own talk took longer, so half of a talk must
		// fall into the run. An unrecorded talk needs less, because overlooking it could publish
		// it.
		needed := planned.length() / 2
		if v.isRefusal(t.ID) {
			needed = min(needed, overrun)
		}
		// A placed talk was started by the crew or given a part, and so was not missed.
		if !v.isPlaced(t.ID) && planned.overlap(runs[index].Period) > needed {
			missed = append(missed, slot{Period: planned, talk: t.ID})
		}
	}
	return missed
}

// candidateRange returns the range of v.program that may have been missed during a run. It begins
// after the last talk that was started up to this run, and ends before any that was started later.
func (v *view) candidateRange(runs []run, index int) (first, end int) {
	end = len(v.program)
	for i, r := range runs {
		position := v.indexOf(r.talk) // negative if the run has no talk of the program
		if i <= index && position >= 0 {
			first = position + 1
		} else if position >= first {
			end = min(end, position)
		}
	}
	return first, end
}

// divide returns the slots that fill a run: its own, the missed talks, and the long pauses between them.
func (v *view) divide(r run, missed []slot, s shift) (all []slot) {
	if len(missed) == 0 {
		return []slot{r.slot}
	}
	// The run's own talk is taken to end as planned.
	own := r.slot
	if i := v.indexOf(r.talk); i >= 0 {
		own.End = v.program[i].End.Add(s.by).UTC()
	}
	at := r.Start
	// add appends a slot from the end of the previous one up to end, but not beyond the run.
	add := func(talk string, end time.Time) {
		if end.After(r.End) {
			end = r.End
		}
		end = end.Truncate(time.Millisecond)
		if end.After(at) {
			all = append(all, slot{Period: Period{Start: at, End: end}, talk: talk})
			at = end
		}
	}
	planned := append([]slot{own}, missed...)
	for i, p := range planned {
		next := r.End
		if i+1 < len(planned) {
			next = planned[i+1].Start
		}
		if next.Sub(p.End) > maxChangeover {
			add(p.talk, p.End.Add(overrun))
			add("", next) // the pause, which belongs to no talk
		} else {
			add(p.talk, next)
		}
	}
	return all
}

// proposal returns the slots that differ from the listed parts, or nil.
func (v *view) proposal(g guess, listed []*entry) *Proposal {
	p := Proposal{Shift: g.shift.by.Milliseconds(), Basis: g.shift.basis, Unrecorded: []string{}}
	if p.Basis == "" {
		p.Basis = basisPresses
	}
	for _, s := range g.slots {
		for _, group := range joinable(listed, s.Period) {
			first, last := group[0], group[len(group)-1]
			wanted := WantedPart{Start: latest(s.Start, first.Start), End: earliest(s.End, last.End), Talk: s.talk}
			// Propose nothing if the slot covers the whole group, and all of its parts already have the
			// slot's talk. Such parts are not joined, because only an outage separates them.
			isWhole := wanted.Start.Equal(first.Start) && wanted.End.Equal(last.End)
			if isWhole && !slices.ContainsFunc(group, func(e *entry) bool { return e.Talk != s.talk }) {
				continue
			}
			p.Parts = append(p.Parts, wanted)
			// Nobody pressed for this unrecorded talk, so it was probably recorded.
			if v.isRefusal(s.talk) && !v.wasStarted(s.talk) && !slices.Contains(p.Unrecorded, s.talk) {
				p.Unrecorded = append(p.Unrecorded, s.talk)
			}
		}
	}
	if len(p.Parts) == 0 {
		return nil
	}
	return &p
}

// joinable returns the parts that have media in a period, in groups that can be joined.
func joinable(parts []*entry, p Period) (groups [][]*entry) {
	var previous *entry
	for _, e := range parts {
		if e.locked != "" || e.source.OffsetAt(p.End)-e.source.OffsetAt(p.Start) < trim.MinGap {
			continue
		}
		if previous != nil && previous.source.Fits(e.source) && previous.source.Precedes(e.source) {
			groups[len(groups)-1] = append(groups[len(groups)-1], e)
		} else {
			groups = append(groups, []*entry{e})
		}
		previous = e
	}
	return groups
}

func earliest(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

func latest(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
