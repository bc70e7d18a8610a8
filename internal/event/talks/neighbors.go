package talks

import (
	"slices"
	"time"
)

// This file decides which recordings are next to a refused talk. A press proves nothing about what was
// on stage, so a recording may reach into the entries on both sides of it: in the plan, and in the
// order of presses. Time can only add to these neighbors, and never clears one.

// night is the shortest pause that separates two days of an event. Nothing is next to a talk of
// another day.
const night = 8 * time.Hour

// clickThrough is how many times shorter than expected a turn is if the crew has only clicked through it.
const clickThrough = 10

// A take is a session, or a press that began none.
type take struct {
	recording  string // "" for a press without a session
	talk       string // "" between talks
	refused    bool   // the crew had started a refused talk
	start, end time.Time
}

func (t take) length() time.Duration { return t.end.Sub(t.start) }

// A turn is a run of takes under one talk.
type turn struct {
	takes    []take
	talk     string
	refused  bool
	position int // in the plan; -1 between talks, and for a talk that has left the plan
}

func (t turn) start() time.Time      { return t.takes[0].start }
func (t turn) length() time.Duration { return t.takes[len(t.takes)-1].end.Sub(t.start()) }

// plan is a room's program without its breaks, in order.
type plan struct {
	talks   []Talk
	refused map[string]bool // by ID, including the talks in doubt
}

// follows reports whether talk i exists, and is on the same day as the one before it.
func (p plan) follows(i int) bool {
	return i > 0 && i < len(p.talks) && p.talks[i].Start.Sub(p.talks[i-1].End) < night
}

func (p plan) length(i int) time.Duration { return p.talks[i].End.Sub(p.talks[i].Start) }

// suspicions returns what each of a room's takes may contain.
func (p plan) suspicions(takes []take) []Suspicion {
	var all []Suspicion
	for _, turns := range p.turnsByDay(takes) {
		d := p.newDay(turns)
		for i := range turns {
			all = append(all, d.judge(i)...)
		}
	}
	return all
}

func (p plan) turnsByDay(takes []take) (days [][]turn) {
	for i, t := range takes {
		if i == 0 || t.start.Sub(takes[i-1].end) >= night {
			days = append(days, nil)
		}
		day := &days[len(days)-1]
		if n := len(*day); n > 0 && (*day)[n-1].talk == t.talk && (*day)[n-1].refused == t.refused {
			(*day)[n-1].takes = append((*day)[n-1].takes, t)
			continue
		}
		position := slices.IndexFunc(p.talks, func(talk Talk) bool { return talk.ID == t.talk })
		*day = append(*day, turn{takes: []take{t}, talk: t.talk, refused: t.refused, position: position})
	}
	return days
}

// eventDay follows one day's presses through the plan.
type eventDay struct {
	plan
	turns []turn
	given map[int]bool // the plan's talks that have had their turn

	position int // of the talk that was started last, or -1
	next     int // the position from which talks have yet to come
	// began is when the day or the last talk began, and planned is that time in the plan.
	began, planned time.Time
	// A crew that forgets or repeats a press, and continues with Next talk, gives the rest of the day the
	// wrong titles. lag is how many talks the last press may be behind the stage, and lead how many ahead.
	lag, lead int
}

// newDay places the start of a day in the plan by the clock. If the plan has nothing for that day, the
// clock may be wrong, and the day begins with the next talk or else with the first.
func (p plan) newDay(turns []turn) *eventDay {
	began := turns[0].start()
	d := &eventDay{plan: p, turns: turns, given: map[int]bool{}, position: -1, began: began, planned: began}
	d.next = max(slices.IndexFunc(p.talks, func(t Talk) bool { return t.End.After(began) }), 0)
	if len(p.talks) > 0 && p.talks[d.next].Start.Sub(began).Abs() >= night {
		d.planned = p.talks[d.next].Start
	}
	return d
}

// judge returns the suspicions of turn i, and moves past it.
func (d *eventDay) judge(i int) (all []Suspicion) {
	t := d.turns[i]
	skipped := d.enter(t)
	for _, take := range t.takes {
		if take.recording == "" {
			continue
		}
		f := findings{day: d, recording: take.recording, own: t.talk}
		if t.refused || d.refused[t.talk] {
			f.add(t.talk, Anywhere)
		}
		f.addPlanned(AtStart, skipped...)
		f.addPlanNeighbors(t)
		f.addPressNeighbors(i, -1, AtStart)
		f.addPressNeighbors(i, +1, AtEnd)
		f.addAhead(i, take.end)
		f.addBehind(take.end)
		all = append(all, f.all...)
	}
	if t.position >= 0 && t.length() >= d.length(t.position)/2 {
		d.given[t.position] = true
	}
	return all
}

// enter moves to the talk of a turn, and returns the talks that its press has skipped.
func (d *eventDay) enter(t turn) (skipped []int) {
	if t.position < 0 || t.position == d.position {
		return nil
	}
	ahead, reach := d.outlook(t.start())
	place := slices.Index(ahead, t.position)
	skipped = ahead[:max(place, 0)]
	if d.position < 0 { // a day may begin anywhere in the plan
		skipped = skipped[:min(reach, len(skipped))]
	}
	switch {
	case place < 0: // the crew has gone back to correct itself
		d.lag, d.lead = 0, 0
	case d.hasLasted(t.start()):
		d.lag = max(reach-place, 0)
		if d.lead > 0 { // the program may have had another order when the crew pressed Next talk
			d.lead += place
		}
	case reach > 0: // the crew is catching up
		d.lag = max(reach-place-1, 0)
	default:
		d.lead += place + 1
	}
	d.position, d.next = t.position, t.position+1
	d.began, d.planned = t.start(), d.talks[t.position].Start
	return skipped
}

// hasLasted reports whether the crew has done more than click through the talk that was started last.
func (d *eventDay) hasLasted(until time.Time) bool {
	return d.position < 0 || until.Sub(d.began) >= d.length(d.position)/clickThrough
}

// outlook returns the day's talks that have yet to come. reach is how many of them may have come on
// stage without a press, because half of their time has passed.
func (d *eventDay) outlook(now time.Time) (ahead []int, reach int) {
	for i := d.next; d.follows(i) || d.position < 0 && i == d.next && i < len(d.talks); i++ {
		if d.given[i] {
			continue
		}
		ahead = append(ahead, i)
		due := d.talks[i].Start.Add(d.length(i) / 2).Sub(d.planned)
		if due > 0 && due < now.Sub(d.began) {
			reach++
		}
	}
	return ahead, reach + d.lag
}

// presses returns the talks that were started next to turn i, going back if step is -1 and forward if
// it is +1. It continues past a talk that the crew has only clicked through.
func (d *eventDay) presses(i, step int) (found []turn) {
	for j := i + step; j >= 0 && j < len(d.turns); j += step {
		t := d.turns[j]
		if t.talk == "" || t.talk == d.turns[i].talk {
			continue
		}
		found = append(found, t)
		isBrief := t.length() < d.turns[i].length()/clickThrough || t.length() == 0
		wasGiven := t.position >= 0 && t.length() > d.length(t.position)/2
		if !isBrief || wasGiven {
			break
		}
	}
	return found
}

// findings collects the suspicions of one recording.
type findings struct {
	day       *eventDay
	recording string
	own       string // its talk
	all       []Suspicion
}

func (f *findings) add(talk string, edge Edge) {
	i := slices.IndexFunc(f.all, func(s Suspicion) bool { return s.Talk == talk })
	if i < 0 {
		f.all = append(f.all, Suspicion{Recording: f.recording, Talk: talk, Edge: edge})
	} else if f.all[i].Edge != edge {
		f.all[i].Edge = Anywhere
	}
}

// addPlanned adds those of the plan's talks that are refused.
func (f *findings) addPlanned(edge Edge, positions ...int) {
	for _, i := range positions {
		if id := f.day.talks[i].ID; f.day.refused[id] && id != f.own {
			f.add(id, edge)
		}
	}
}

// addPlanNeighbors adds the talks on both sides in the plan, whether or not they have had their turn.
func (f *findings) addPlanNeighbors(t turn) {
	if f.day.follows(t.position) {
		f.addPlanned(AtStart, t.position-1)
	}
	if f.day.follows(t.position + 1) {
		f.addPlanned(AtEnd, t.position+1)
	}
}

func (f *findings) addPressNeighbors(i, step int, edge Edge) {
	for _, t := range f.day.presses(i, step) {
		if t.refused || f.day.refused[t.talk] {
			f.add(t.talk, edge)
		}
	}
}

// addAhead adds the talks that a recording of turn i may have run into without a press.
func (f *findings) addAhead(i int, end time.Time) {
	d := f.day
	ahead, reach := d.outlook(end)
	f.addPlanned(AtEnd, ahead[:min(reach+1, len(ahead))]...)
	passed := ahead[:min(reach, len(ahead))]
	for _, next := range d.presses(i, +1) {
		place := slices.Index(ahead, next.position)
		if place < 0 {
			continue
		}
		if d.position >= 0 {
			f.addPlanned(AtEnd, ahead[:place]...)
		}
		// What the press that ends this turn has skipped can only be in this turn. Its own talk is at the end.
		if d.turns[i+1].talk == next.talk && d.position >= 0 && place+1 >= reach {
			passed = ahead[:place]
		}
	}
	f.addPlanned(Anywhere, passed...)
}

// addBehind adds the talks that the crew may have pressed past. Presses that hurry through the plan mean
// that only if the day then continues at its planned pace.
func (f *findings) addBehind(end time.Time) {
	d := f.day
	if d.lead == 0 || !d.hasLasted(end) {
		return
	}
	i := d.position
	for ; i > d.position-d.lead && d.follows(i); i-- {
		f.addPlanned(Anywhere, i-1)
	}
	if d.follows(i) {
		f.addPlanned(AtStart, i-1)
	}
}
