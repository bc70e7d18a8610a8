package timeline

import (
	"slices"
	"time"
)

// This file estimates how much later than planned a day's talks took place. A part is one replay of
// the stream. A press is the crew's start or end of a talk, and a run is the time between two presses.

const (
	// nightLength is the pause that separates two days, of recordings or of the program.
	nightLength = 4 * time.Hour
	// A day that begins and ends early by about the same time, and by at least minZoneError, was
	// planned in another time zone. A smaller lead is the time before the first talk.
	minZoneError, zoneTolerance = 45 * time.Minute, 15 * time.Minute
	// maxLead is how early a broadcast may start if its first talk is chosen in advance.
	maxLead = 3 * time.Hour
)

// Values of Proposal.Basis.
const (
	basisClock   = "clock"   // the talks are taken to be on time
	basisPresses = "presses" // from when the crew started a talk
	basisStart   = "start"   // from when the day's recording started
	basisManual  = "manual"  // the user has set the shift
)

// shift is how much later than planned the talks took place. The zero value means that it is unknown.
type shift struct {
	by    time.Duration
	basis string
}

// day is a series of parts without a night between them.
type day struct {
	Period
	parts []*entry
	shift shift // applies if the crew started no talk of the program that day
}

// programDay is a series of talks without a night between them.
type programDay struct {
	Period
	taken bool // it has been matched with a recorded day
}

// days groups the parts that have ended, and matches each group with a day of the program.
func (v *view) days() []*day {
	var all []*day
	for _, e := range v.parts {
		if e.Video == "" { // still being recorded
			continue
		}
		if len(all) == 0 || e.Start.Sub(all[len(all)-1].End) >= nightLength {
			all = append(all, &day{Period: e.period()})
		}
		last := all[len(all)-1]
		last.parts, last.End = append(last.parts, e), e.End
	}
	planned := v.programDays()
	for _, d := range all {
		d.matchByClock(planned)
	}
	for _, d := range all {
		// A day that fits no planned one by the clock, and has no talks yet, may have had a wrong
		// clock.
		if d.shift.basis == "" && !slices.ContainsFunc(d.parts, func(e *entry) bool { return e.Talk != "" }) {
			d.matchByOrder(planned)
		}
	}
	return all
}

func (v *view) programDays() (all []*programDay) {
	for _, t := range v.program {
		if len(all) == 0 || t.Start.Sub(all[len(all)-1].End) >= nightLength {
			all = append(all, &programDay{Period: Period{Start: t.Start, End: t.End}})
		}
		last := all[len(all)-1]
		last.taken = last.taken || v.isPlaced(t.ID)
		if t.End.After(last.End) {
			last.End = t.End
		}
	}
	return all
}

// isPlaced reports whether the crew has started a talk, or a person has given it a part.
func (v *view) isPlaced(talk string) bool {
	return v.wasStarted(talk) || slices.ContainsFunc(v.parts, func(e *entry) bool { return e.Talk == talk })
}

// matchByClock finds the first day of the program that overlaps d for at least half of the shorter
// one, and derives d's shift from it.
func (d *day) matchByClock(planned []*programDay) {
	for _, p := range planned {
		if overlap := d.overlap(p.Period); overlap == 0 || overlap < min(d.length(), p.length())/2 {
			continue
		}
		p.taken, d.shift = true, shift{basis: basisClock}
		// If only the start is late, it is the stream that began late, and not the talks.
		startDelay, endDelay := d.Start.Sub(p.Start), d.End.Sub(p.End)
		ranLate := startDelay > 0 && endDelay >= startDelay/2
		hasOtherZone := startDelay <= -minZoneError && (endDelay-startDelay).Abs() <= zoneTolerance
		if ranLate || hasOtherZone {
			d.shift = shift{by: startDelay, basis: basisStart}
		}
		return
	}
}

// matchByOrder takes d for the first unmatched day of the program, recorded with a wrong clock. A much
// shorter recording is probably a test, and matches nothing.
func (d *day) matchByOrder(planned []*programDay) {
	i := slices.IndexFunc(planned, func(p *programDay) bool { return !p.taken })
	if i >= 0 && d.length() >= planned[i].length()/2 {
		planned[i].taken, d.shift = true, shift{by: d.Start.Sub(planned[i].Start), basis: basisStart}
	}
}

// shiftAt returns the shift for the run with the given index: that of the last talk that was started
// before it, or else of the first one after it, or else the day's.
func (v *view) shiftAt(d *day, runs []run, index int) shift {
	// Up to index, each new talk replaces nearest. After it, a talk is taken only if there is none yet.
	var nearest *run
	for i := range runs {
		// A later run of the same talk says nothing about when that talk began.
		continues := nearest != nil && nearest.talk == runs[i].talk
		if v.indexOf(runs[i].talk) >= 0 && !continues && (i <= index || nearest == nil) {
			nearest = &runs[i]
		}
	}
	if nearest == nil {
		return d.shift
	}
	by := nearest.Start.Sub(v.program[v.indexOf(nearest.talk)].Start)
	// A broadcast starts before its first talk. That does not mean that the talks were early.
	if nearest.beginsBroadcast && by < 0 && by > -maxLead {
		return shift{basis: basisClock}
	}
	return shift{by: by, basis: basisPresses}
}
