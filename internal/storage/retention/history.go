package retention

import (
	"slices"
	"time"

	"shoal/internal/event/talks"
)

// This file decides whether a planned talk may be in the time between two talks. A press does not show
// when a talk really began or ended, and the clock may be wrong. Every reading of the plan therefore
// counts: by the clock, by the talk's planned length, and shifted like the talks before and after it.

const (
	// cutDelay is how far the bounds of a session may be from a punctual press.
	cutDelay = 10 * time.Second
	// maxShift is how much earlier or later than planned a talk may take place. A larger difference
	// comes from a wrong clock or another day.
	maxShift = 4 * time.Hour
	// maxLead is how early a first talk may be started without casting doubt on the clock.
	maxLead = 15 * time.Minute
)

type period struct{ start, end time.Time }

// including returns the shortest period that contains both.
func (p period) including(other period) period {
	if other.start.Before(p.start) {
		p.start = other.start
	}
	if other.end.After(p.end) {
		p.end = other.end
	}
	return p
}

// airing is a planned talk that the crew has started.
type airing struct {
	period
	plan        talks.Talk
	first, last int           // indexes of its sessions
	length      time.Duration // of those sessions
	isRunning   bool
}

func (a *airing) plannedLength() time.Duration { return a.plan.End.Sub(a.plan.Start) }

// shift returns how much later than planned the crew started the talk.
func (a *airing) shift() time.Duration { return a.start.Sub(a.plan.Start) }

// history compares a room's sessions with its program.
type history struct {
	program  []talks.Talk
	sessions []roomSession
	aired    []airing     // in the order of their first sessions
	missing  []talks.Talk // nobody has started them, or only briefly; in the program's order
	periods  []period     // in which the aired talks may have taken place
}

func newHistory(program []talks.Talk, sessions []roomSession, parts []talks.Part, now time.Time) *history {
	h := &history{program: program, sessions: sessions}
	for _, t := range program {
		// A person who has cut a talk on the timeline has seen where it is.
		wasCut := slices.ContainsFunc(parts, func(p talks.Part) bool { return p.Manual && p.Talk == t.ID })
		if t.DoNotRecord || wasCut {
			continue
		}
		a := h.airingOf(t, parts, now)
		if a.isRunning || a.length > a.plannedLength()/2 && a.length > 0 {
			h.aired = append(h.aired, a)
		} else {
			h.missing = append(h.missing, t)
		}
	}
	slices.SortFunc(h.aired, func(a, b airing) int { return a.first - b.first })
	for i := range h.aired {
		h.periods = append(h.periods, h.periodsOf(i)...)
	}
	return h
}

// airingOf adds up a talk's sessions, except those that a person has given to another talk.
func (h *history) airingOf(t talks.Talk, parts []talks.Part, now time.Time) airing {
	a := airing{plan: t, first: -1}
	for i := range h.sessions {
		s := &h.sessions[i]
		if s.talk != t.ID || s.isAtRefusal {
			continue
		}
		if slices.ContainsFunc(parts, func(p talks.Part) bool { return p.Manual && (p.Session == s.uuid || p.Video == s.video) }) {
			continue
		}
		p := period{s.start, s.end}
		a.isRunning = s.end.IsZero()
		if a.isRunning {
			p.end = now
		}
		if a.first < 0 {
			a.first, a.period = i, p
		}
		a.last, a.period = i, a.including(p)
		a.length += p.end.Sub(p.start)
	}
	return a
}

// periodsOf returns the periods in which the aired talk i may have taken place.
func (h *history) periodsOf(i int) (all []period) {
	a := &h.aired[i]
	// Shifts are comparable only within a broadcast, because a restart may set the clock back.
	isComparable := func(j int) bool {
		return j >= 0 && j < len(h.aired) && h.sessions[h.aired[j].first].broadcast == h.sessions[a.first].broadcast
	}
	around := a.including(period{a.start, a.start.Add(a.plannedLength())})
	if !a.isRunning {
		around = around.including(period{a.end.Add(-a.plannedLength()), a.end})
	}
	// Without an earlier talk or a plausible clock, nothing shows how late the crew has started this one.
	if !isComparable(i-1) && (a.shift() < -maxLead || a.shift() > maxShift) {
		around.start = around.start.Add(-maxShift)
	}
	shifts := []time.Duration{0}
	for _, j := range []int{i - 1, i + 1} {
		if isComparable(j) {
			shifts = append(shifts, h.aired[j].shift())
		}
	}
	for _, shift := range shifts {
		planned := period{a.plan.Start.Add(shift), a.plan.End.Add(shift)}
		if (shift - a.shift()).Abs() <= maxShift {
			around = around.including(planned)
		} else {
			all = append(all, planned)
		}
	}
	return append(all, around)
}

// contentOf judges session i, which is private time between talks.
func (h *history) contentOf(i int) roomContent {
	s := &h.sessions[i]
	firstAired := slices.IndexFunc(h.aired, func(a airing) bool { return h.sessions[a.first].broadcast == s.broadcast })
	bordersRemovedTalk := h.isRemovedTalk(i, -1) || h.isRemovedTalk(i, +1)
	switch {
	case firstAired < 0 && bordersRemovedTalk: // an earlier event, which today's program says nothing about
		return keptLikeTalk
	case h.mayHoldAiredTalk(i), h.mayHoldMissingTalk(i):
		return possibleTalk
	case firstAired < 0, bordersRemovedTalk, h.aired[firstAired].start.Sub(s.end) > day:
		return keptLikeTalk // the program may have been another one then
	}
	return spareTime
}

// isRemovedTalk reports whether the nearest talk before (step -1) or after (+1) session i in its
// broadcast is no longer in the program.
func (h *history) isRemovedTalk(i, step int) bool {
	for j := i + step; j >= 0 && j < len(h.sessions) && h.sessions[j].broadcast == h.sessions[i].broadcast; j += step {
		if id := h.sessions[j].talk; id != "" {
			return !slices.ContainsFunc(h.program, func(t talks.Talk) bool { return t.ID == id })
		}
	}
	return false
}

// mayHoldAiredTalk reports whether session i may have the start or the end of a talk that the crew has started.
func (h *history) mayHoldAiredTalk(i int) bool {
	s := &h.sessions[i]
	overlaps := func(p period) bool { return s.end.Sub(p.start) > cutDelay && p.end.Sub(s.start) > cutDelay }
	// The order of sessions holds even if the clock was set back between them.
	isShortNeighbor := func(a airing) bool {
		isShort := !a.isRunning && a.length < a.plannedLength()-cutDelay
		return i >= a.first-1 && i <= a.last+1 && isShort || a.first < i && i < a.last
	}
	return slices.ContainsFunc(h.periods, overlaps) || slices.ContainsFunc(h.aired, isShortNeighbor)
}

// mayHoldMissingTalk reports whether session i may have a talk that the crew has not started.
func (h *history) mayHoldMissingTalk(i int) bool {
	if len(h.missing) == 0 {
		return false
	}
	// A talk that was passed over may have been moved to any time.
	next := h.missing[0]
	wasPassedOver := slices.ContainsFunc(h.aired, func(a airing) bool { return !a.plan.Start.Before(next.Start) })
	if wasPassedOver || len(h.aired) == 0 {
		return true
	}
	s, latest := &h.sessions[i], &h.aired[len(h.aired)-1]
	switch {
	case i < latest.first:
		return false
	case s.broadcast != h.sessions[latest.first].broadcast:
		return true
	}
	earliestStart := next.Start.Add(min(0, latest.shift()) - maxShift)
	return s.end.After(earliestStart)
}
