package talks_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"shoal/internal/event/talks"
)

// This file invents event days: the program, what really happens on stage, and what the crew does.

var doorsOpen = time.Date(2030, 5, 17, 8, 50, 0, 0, time.UTC)

// An appearance is a talk or a break as it really takes place.
type appearance struct {
	talks.Talk
	from, to time.Time
}

func isCoffee(t talks.Talk) bool  { return t.Title == "Coffee break" }
func isRefusal(t talks.Talk) bool { return t.DoNotRecord && !isCoffee(t) }

type actionKind string

const (
	pressStart  actionKind = "Start"
	pressNext   actionKind = "Next talk" // whichever talk the button offers
	pressFinish actionKind = "Finish talk"
	editProgram actionKind = "edit"
	stall       actionKind = "stall"
	restart     actionKind = "restart" // the broadcast resumes
	outage      actionKind = "outage"  // the broadcast ends, and a new one begins
)

type action struct {
	at      time.Time
	kind    actionKind
	talk    string
	program []talks.Talk
	length  time.Duration
}

type eventDay struct {
	*rand.Rand
	isCareful bool
	program   []talks.Talk
	stage     []appearance
	actions   []action
	end       time.Time
	// hasSurprise reports that the order has changed, and nobody has edited the program.
	hasSurprise bool
}

func (d *eventDay) chance(percent int) bool { return d.IntN(100) < percent }

func (d *eventDay) between(least, most time.Duration) time.Duration {
	return least + time.Duration(d.Int64N(int64(most-least)))
}

func newEventDay(r *rand.Rand) *eventDay {
	d := &eventDay{Rand: r}
	d.isCareful = d.chance(30)
	changeover := []time.Duration{0, 5 * time.Minute}[d.IntN(2)]
	d.plan(changeover)
	order, firstChanged := d.reorder()
	d.perform(order, changeover)
	if firstChanged >= 0 && !d.hasSurprise {
		d.announce(order, firstChanged, changeover)
	}
	d.press(changeover)
	d.disturb()
	slices.SortStableFunc(d.actions, func(a, b action) int { return a.at.Compare(b.at) })
	return d
}

// plan writes a program of five to nine talks, of which up to two are refused.
func (d *eventDay) plan(changeover time.Duration) {
	count, usual := 5+d.IntN(5), []time.Duration{25, 30, 45}[d.IntN(3)]*time.Minute
	refused := d.Perm(count)[:[]int{0, 1, 1, 1, 2}[d.IntN(5)]]
	var entries []talks.Talk
	for i := range count {
		length := usual
		if d.chance(15) {
			length = time.Hour
		}
		id := string(rune('A' + i))
		entries = append(entries, talks.Talk{
			ID: id, Title: "Talk " + id, Speakers: "Speaker " + id, End: time.Time{}.Add(length), DoNotRecord: slices.Contains(refused, i),
		})
		if i < count-1 && d.chance(25) {
			pause := time.Time{}.Add([]time.Duration{20, 30, 60}[d.IntN(3)] * time.Minute)
			entries = append(entries, talks.Talk{ID: fmt.Sprint("break", i), Title: "Coffee break", End: pause, DoNotRecord: true})
		}
	}
	d.program = schedule(entries, changeover)
}

// schedule gives consecutive times to entries, which keep their lengths.
func schedule(entries []talks.Talk, changeover time.Duration) []talks.Talk {
	entries, at := slices.Clone(entries), doorsOpen.Add(10*time.Minute)
	for i := range entries {
		t := &entries[i]
		t.Start, t.End = at, at.Add(t.End.Sub(t.Start))
		at = t.End.Add(changeover)
	}
	return entries
}

// reorder returns the real order of the entries, and the first position that differs from the program.
func (d *eventDay) reorder() (order []talks.Talk, firstChanged int) {
	order = slices.Clone(d.program)
	var positions []int
	for i, t := range order {
		if !isCoffee(t) {
			positions = append(positions, i)
		}
	}
	n := d.IntN(len(positions) - 1)
	first, second := positions[n], positions[n+1]
	switch d.IntN(5) {
	case 0:
		second = positions[n+1+d.IntN(len(positions)-n-1)]
		fallthrough
	case 1:
		order[first], order[second] = order[second], order[first]
	case 2:
		order = slices.Delete(order, first, first+1)
	default:
		return order, -1
	}
	d.hasSurprise = !d.isCareful && d.chance(50)
	return order, first
}

// perform lets the day start late, and its talks end early or overrun. Breaks make up for lost time.
func (d *eventDay) perform(order []talks.Talk, changeover time.Duration) {
	at, late := doorsOpen.Add(10*time.Minute), d.between(0, 8*time.Minute)
	at = at.Add(late)
	for _, t := range order {
		planned := t.End.Sub(t.Start)
		length := planned + d.between(-4*time.Minute, 8*time.Minute)
		if isCoffee(t) {
			length = min(planned, max(planned-late, 15*time.Minute))
		}
		late += length - planned
		d.stage = append(d.stage, appearance{Talk: t, from: at, to: at.Add(length)})
		at = at.Add(length + changeover)
	}
	d.end = at.Add(5 * time.Minute)
}

// announce enters the new order in the program, during the last talk before the first change. Once
// that talk has ended next to a refused one, it keeps its review.
func (d *eventDay) announce(order []talks.Talk, firstChanged int, changeover time.Duration) {
	at := doorsOpen.Add(time.Minute)
	for _, a := range d.stage[:firstChanged] {
		if !isCoffee(a.Talk) {
			at = a.from.Add(5 * time.Minute)
		}
	}
	d.actions = append(d.actions, action{at: at, kind: editProgram, program: schedule(order, changeover)})
}

// press decides what the crew does at each change on stage. After a forgotten or repeated press, it may
// continue with Next talk, and so give every later talk the wrong title.
func (d *eventDay) press(changeover time.Duration) {
	finishes, isAstray := changeover > 0 && d.chance(50), false
	for i, a := range d.stage {
		start := action{at: a.from, kind: pressStart, talk: a.ID}
		if isAstray && !d.hasSurprise && d.chance(70) {
			start.kind = pressNext
		}
		before := len(d.actions)
		d.attempt(start, d.wasMovedUnannounced(i))
		isAstray = len(d.actions) != before+1 || start.kind == pressNext
		if !isCoffee(a.Talk) && (finishes || i == len(d.stage)-1) {
			d.attempt(action{at: a.to, kind: pressFinish}, false)
		}
	}
}

// wasMovedUnannounced reports whether a refused talk takes place at another time than the program says.
// Its press is then the only trace of it, so the crew makes it, however badly.
func (d *eventDay) wasMovedUnannounced(i int) bool {
	return d.hasSurprise && isRefusal(d.stage[i].Talk) && d.program[i].ID != d.stage[i].ID
}

// attempt adds a press as the crew makes it.
func (d *eventDay) attempt(a action, isCertain bool) {
	if d.isCareful {
		a.at = a.at.Add(d.between(0, 5*time.Second))
		d.actions = append(d.actions, a)
		return
	}
	switch n := d.IntN(100); {
	case n < 15 && !isCertain:
		return
	case n < 30:
		a.at = a.at.Add(-d.between(5*time.Second, 3*time.Minute))
	case n < 55:
		a.at = a.at.Add(d.between(5*time.Second, 3*time.Minute))
	case n < 65:
		again := action{at: a.at.Add(d.between(0, 6*time.Second)), kind: pressNext}
		defer func() { d.actions = append(d.actions, again) }()
		if d.chance(50) { // someone notices
			correction := a
			correction.at = again.at.Add(d.between(5*time.Second, time.Minute))
			d.actions = append(d.actions, correction)
		}
	}
	d.actions = append(d.actions, a)
}

func (d *eventDay) disturb() {
	faults := []action{
		{kind: stall, length: 12 * time.Second},
		{kind: restart, length: 40 * time.Second},
		{kind: outage, length: 4 * time.Minute},
	}
	for _, fault := range faults {
		if d.chance(30) {
			fault.at = doorsOpen.Add(d.between(time.Minute, d.end.Sub(doorsOpen)-5*time.Minute))
			d.actions = append(d.actions, fault)
		}
	}
}

// onStage returns the talk that is being given, or the zero Talk.
func (d *eventDay) onStage(at time.Time) talks.Talk {
	for _, a := range d.stage {
		if !at.Before(a.from) && at.Before(a.to) && !isCoffee(a.Talk) {
			return a.Talk
		}
	}
	return talks.Talk{}
}

func (d *eventDay) String() string {
	text := "program:"
	for _, t := range d.program {
		text += fmt.Sprintf(" %s %s%s,", t.Start.Format("15:04"), t.ID, map[bool]string{true: " (refused)"}[isRefusal(t)])
	}
	text += "\nstage:"
	for _, a := range d.stage {
		text += fmt.Sprintf(" %s-%s %s,", a.from.Format("15:04:05"), a.to.Format("15:04:05"), a.ID)
	}
	text += "\nactions:"
	for _, a := range d.actions {
		text += fmt.Sprintf(" %s %s %s,", a.at.Format("15:04:05"), a.kind, a.talk)
	}
	return text
}
