package program

import (
	"maps"
	"slices"
	"strings"
	"time"

	"shoal/internal/event/talks"
)

// This file decides which talks are in doubt after a change because their consent is unclear. Only a
// clear yes in a file, or a person's answer, ends such a doubt. It otherwise follows its talk through
// edits and imports.

// consentDoubt is a talk of an import that is, or would be, saved in doubt.
type consentDoubt struct {
	Talk     string    `json:"talk" doc:"Identifies it in consentAnswers."`
	Room     string    `json:"room" doc:"The name in the file."`
	Title    string    `json:"title"`
	Speakers string    `json:"speakers"`
	Start    time.Time `json:"start"`
	Remark   string    `json:"remark" doc:"What this file or an earlier one says."`
}

type consentAnswer struct {
	Talk    string `json:"talk" rule:"required,max=64" doc:"One of the doubts."`
	Refused bool   `json:"refused" doc:"True marks the talk doNotRecord, and false lets it be published."`
}

// importedEditOf is like editOf for talks that may come straight from an import. Such a talk does not
// lift a refusal, because nobody has cleared the mark.
func importedEditOf(e talks.Event, room talks.Room, edited []fileTalk) eventChange {
	stored := programOf(e, room.UUID).Talks
	room.Talks = plainTalks(edited)
	statements := map[roomTalk]statement{}
	for i, t := range edited {
		old := slices.IndexFunc(stored, func(old talks.Talk) bool { return old.ID == t.ID })
		wasRefused := old >= 0 && stored[old].IsRefused()
		switch {
		case t.Consent == consentUnclear:
			room.Talks[i].DoNotRecord = t.DoNotRecord || wasRefused
		case strings.HasSuffix(t.ID, unclearSuffix) && (old < 0 || wasRefused):
			t.Consent = consentUnclear
		}
		statements[roomTalk{room: room.UUID, talk: t.ID}] = t.statement
	}
	change := editOf(e, room)
	change.statements = statements
	maps.DeleteFunc(change.consented, func(key roomTalk, _ bool) bool { return statements[key].Consent == consentUnclear })
	return change
}

// storedConsent is a talks.UnclearConsent that is prepared for comparisons.
type storedConsent struct {
	talks.UnclearConsent
	name        talkName
	isDisplaced bool // its talk is not in its room's program after the change
}

func (s storedConsent) key() roomTalk { return roomTalk{room: s.Room, talk: s.Talk} }

func (s storedConsent) mayBeAbout(c candidate) bool {
	return c.Start.Sub(s.Start).Abs() <= talks.EventSpan && s.name.isSimilar(c.name)
}

// answers reports whether a person has already allowed this talk with this remark.
func (s storedConsent) answers(c candidate, remark string) bool {
	return s.Allowed && s.Remark == remark && s.name.speakers == c.name.speakers && s.name.isSimilar(c.name)
}

// consentPlanner applies an eventChange to the unclear consents of an event.
type consentPlanner struct {
	change   eventChange
	stored   []storedConsent
	byTalk   map[roomTalk]storedConsent
	isStored map[roomTalk]bool // the talks of the programs before the change
}

// planConsents returns the unclear consents that the event has once the change is saved.
func (c eventChange) planConsents(e talks.Event) (planned []talks.UnclearConsent) {
	p := consentPlanner{change: c, byTalk: map[roomTalk]storedConsent{}, isStored: talksOf(e.Rooms)}
	rooms := c.roomsAfter(e)
	remains := talksOf(rooms)
	for _, u := range e.UnclearConsents {
		s := storedConsent{UnclearConsent: u, name: nameOf(u.Title, u.Speakers)}
		s.isDisplaced = !remains[s.key()]
		p.stored, p.byTalk[s.key()] = append(p.stored, s), s
	}
	var added []candidate
	for _, room := range rooms {
		for _, t := range room.Talks {
			talk := newCandidate(room.UUID, t)
			if !p.isStored[talk.key()] {
				added = append(added, talk)
			}
			if u, ok := p.consentOf(talk); ok {
				u.Allowed = u.Allowed || c.consented[talk.key()]
				planned = append(planned, u)
			}
		}
	}
	return append(planned, p.keepDisplaced(added)...)
}

func talksOf(rooms []talks.Room) map[roomTalk]bool {
	all := map[roomTalk]bool{}
	for _, room := range rooms {
		for _, t := range room.Talks {
			all[roomTalk{room: room.UUID, talk: t.ID}] = true
		}
	}
	return all
}

// consentOf returns the unclear consent that a talk has after the change, if any.
func (p consentPlanner) consentOf(c candidate) (talks.UnclearConsent, bool) {
	own, hasOwn := p.byTalk[c.key()]
	s := p.change.statements[c.key()]
	u := talks.UnclearConsent{
		Room:     c.room,
		Talk:     c.ID,
		Title:    c.Title,
		Speakers: c.Speakers,
		Start:    c.Start.UTC().Truncate(time.Second),
		Remark:   s.Remark,
	}
	switch {
	case s.Consent == consentGiven:
		return u, false
	case c.DoNotRecord, hasOwn && s.Remark == "":
		return own.UnclearConsent, hasOwn
	case s.Consent == consentUnclear && hasOwn:
		u.Allowed = own.answers(c, s.Remark)
		return u, true
	case s.Consent == consentUnclear: // the talk may have moved to this room
		u.Allowed = slices.ContainsFunc(p.stored, func(old storedConsent) bool {
			return old.isDisplaced && old.answers(c, s.Remark) && old.mayBeAbout(c)
		})
		return u, true
	case p.isStored[c.key()]:
		return u, false
	}
	// Nothing is said about this new talk, but it may be one that is in doubt elsewhere.
	i := slices.IndexFunc(p.stored, func(old storedConsent) bool { return !old.Allowed && old.mayBeAbout(c) })
	if i < 0 {
		return u, false
	}
	u.Remark = p.stored[i].Remark
	return u, true
}

// keepDisplaced returns the consents whose talks may come back. It leaves out those that have passed to
// an added talk, and limits the rest for each room.
func (p consentPlanner) keepDisplaced(added []candidate) (kept []talks.UnclearConsent) {
	latestFirst := slices.SortedStableFunc(slices.Values(p.stored), func(a, b storedConsent) int { return b.Start.Compare(a.Start) })
	counts := map[string]int{}
	for _, s := range latestFirst {
		if s.isDisplaced && counts[s.Room] < maxRoomTalks && !slices.ContainsFunc(added, s.mayBeAbout) {
			counts[s.Room]++
			kept = append(kept, s.UnclearConsent)
		}
	}
	return kept
}

// listDoubts returns those of a file's talks that a change leaves in doubt. entries has them by their
// place in the merged programs.
func listDoubts(planned []talks.UnclearConsent, entries map[roomTalk]consentDoubt) []consentDoubt {
	doubts, isListed := []consentDoubt{}, map[string]bool{}
	for _, u := range planned {
		d, isImported := entries[roomTalk{room: u.Room, talk: u.Talk}]
		if isImported && !u.Allowed && !isListed[d.Talk] { // an entry for all rooms is listed once
			d.Remark, isListed[d.Talk] = u.Remark, true
			doubts = append(doubts, d)
		}
	}
	return doubts
}
