package program

import (
	"slices"

	"shoal/internal/event/talks"
)

// A refusal says that a speaker does not want a talk recorded. This file finds the other talks that it
// may be about, and puts them in doubt (see the package comment). A refusal is "placed" while its talk is
// in its room's program with DoNotRecord, and "displaced" once that talk was removed or replaced. See
// docs/design/events.md#refusals.

// minUniqueID is the length from which a talk's ID is taken to be unique beyond its room, as a hash or
// a UUID is. A script may number the talks of each room from 1.
const minUniqueID = 16

// roomTalk identifies a talk within an event.
type roomTalk struct{ room, talk string }

// refusal is a talks.Refusal that is prepared for comparisons.
type refusal struct {
	talks.Refusal
	name     talkName
	isPlaced bool
	isNew    bool // it is not stored yet
}

func newRefusal(r talks.Refusal) refusal {
	return refusal{Refusal: r, name: nameOf(r.Title, r.Speakers)}
}

// refusalsOf returns an event's placed refusals, followed by the displaced ones.
func refusalsOf(e talks.Event) []refusal {
	// isStoredOnly starts with all stored refusals, and loses each one whose talk is found in a program.
	isStoredOnly := map[string]bool{}
	for _, r := range e.Refusals {
		isStoredOnly[r.Key] = true
	}
	var all []refusal
	for _, room := range e.Rooms {
		for _, t := range room.Talks {
			if !t.IsRefused() {
				continue
			}
			r := newRefusal(talks.NewRefusal(room.UUID, t))
			r.isPlaced, r.isNew = true, !isStoredOnly[r.Key]
			all = append(all, r)
			delete(isStoredOnly, r.Key)
		}
	}
	for _, r := range e.Refusals {
		if isStoredOnly[r.Key] {
			all = append(all, newRefusal(r))
		}
	}
	return appendLeftMarks(all, e.LeftMarks)
}

// appendLeftMarks adds a refusal for each of the marks, unless it is a break or is already in all. A
// talks.LeftMark is a talk with DoNotRecord whose room has left the event.
func appendLeftMarks(all []refusal, marks []talks.LeftMark) []refusal {
	for _, mark := range marks {
		if !mark.Talk.IsRefused() {
			continue
		}
		r := newRefusal(talks.NewRefusal(mark.Room, mark.Talk))
		r.isNew = true
		if !slices.ContainsFunc(all, func(known refusal) bool { return known.Key == r.Key }) {
			all = append(all, r)
		}
	}
	return all
}

// candidate is a talk that is compared with refusals.
type candidate struct {
	talks.Talk
	room string // UUID; empty if the room has no stream
	name talkName
}

func newCandidate(room string, t talks.Talk) candidate {
	return candidate{Talk: t, room: room, name: nameOf(t.Title, t.Speakers)}
}

// recordedTalks lists an event's talks that have no DoNotRecord.
func recordedTalks(e talks.Event) []candidate {
	var all []candidate
	for _, room := range e.Rooms {
		for _, t := range room.Talks {
			if !t.DoNotRecord {
				all = append(all, newCandidate(room.UUID, t))
			}
		}
	}
	return all
}

func (c candidate) key() roomTalk { return roomTalk{room: c.room, talk: c.ID} }

// isSettledBy reports whether a doubt allows the talk to be published.
func (c candidate) isSettledBy(d talks.Doubt) bool {
	return d.Settled && d.Title == c.Title && d.Speakers == c.Speakers
}

func doubtsByTalk(e talks.Event) map[roomTalk]talks.Doubt {
	doubts := map[roomTalk]talks.Doubt{}
	for _, d := range e.Doubts {
		doubts[roomTalk{room: d.Room, talk: d.Talk}] = d
	}
	return doubts
}

func (r refusal) isInEvent(c candidate) bool { return c.Start.Sub(r.Start).Abs() <= talks.EventSpan }

// isSimilar reports whether a talk could be a second entry for the refused one.
func (r refusal) isSimilar(c candidate) bool { return r.isInEvent(c) && r.name.isSimilar(c.name) }

// isRelated reports whether a talk could be what has become of the refused one.
func (r refusal) isRelated(c candidate) bool {
	hasSameID := c.ID == r.Talk && (c.room == r.Room || len(c.ID) >= minUniqueID)
	return r.isInEvent(c) && (hasSameID || r.name.isRelated(c.name))
}

// castsDoubtOn reports whether a talk must wait for a decision because of this refusal.
func (r refusal) castsDoubtOn(c candidate) bool {
	switch {
	case r.isNew:
		// A person who has just refused one of two similar talks has seen both, and told them apart.
		// Only a copy of the refused talk, with the same unique ID and name, comes into doubt.
		return c.ID == r.Talk && len(c.ID) >= minUniqueID && r.isInEvent(c) && r.name.equal(c.name)
	case r.isPlaced: // the refused talk is still there, so c can only be a second entry for it
		return r.isSimilar(c)
	}
	return r.isRelated(c) // the refused talk is gone, and c may be what has become of it
}

// reviewRefusals returns the event with the refusals and doubts that follow from its programs. A person has
// just decided that the allowed talks may be published.
func reviewRefusals(e talks.Event, allowed map[roomTalk]bool) talks.Event {
	refusals, earlier := refusalsOf(e), doubtsByTalk(e)
	e.Refusals, e.Doubts, e.LeftMarks = nil, nil, nil
	for _, r := range refusals {
		e.Refusals = append(e.Refusals, r.Refusal)
	}
	if len(refusals) == 0 {
		return e
	}
	for _, c := range recordedTalks(e) {
		old := earlier[c.key()]
		isAllowed := allowed[c.key()]
		// cause is the index of the refusal that puts c in doubt, or -1. An open doubt keeps its refusal
		// until a person decides, however the talk is edited.
		cause := slices.IndexFunc(refusals, func(r refusal) bool { return r.Key == old.Refusal || r.castsDoubtOn(c) })
		// A person has just seen this talk beside a related refusal, and left it recorded. That is stored
		// as a settled doubt, so that the talk does not come into doubt when the refusal is displaced.
		isToldApart := slices.ContainsFunc(refusals, func(r refusal) bool { return (r.isNew || isAllowed) && r.isRelated(c) })
		d := talks.Doubt{Room: c.room, Talk: c.ID, Title: c.Title, Speakers: c.Speakers}
		switch {
		case cause >= 0 && !isAllowed && !c.isSettledBy(old):
			d.Refusal = refusals[cause].Key
		case cause >= 0, isToldApart, c.isSettledBy(old):
			d.Settled = true
		default:
			continue
		}
		e.Doubts = append(e.Doubts, d)
	}
	return e
}

// withoutObsolete returns the event without the displaced refusals that have ended, and those whose
// talks are in a program again with DoNotRecord.
func withoutObsolete(e talks.Event, ended []talks.Refusal) talks.Event {
	all := refusalsOf(e)
	// A displaced refusal is obsolete if a placed or an ended one is about the same talk.
	successors := slices.DeleteFunc(slices.Clone(all), func(r refusal) bool { return !r.isPlaced })
	for _, r := range ended {
		successors = append(successors, newRefusal(r))
	}
	e.Refusals = nil
	for _, r := range all {
		isObsolete := !r.isPlaced && slices.ContainsFunc(successors, r.isAboutSameTalk)
		if !isObsolete && !r.isNew {
			e.Refusals = append(e.Refusals, r.Refusal)
		}
	}
	return e
}

func (r refusal) isAboutSameTalk(other refusal) bool {
	if r.Room == other.Room && r.Talk == other.Talk {
		return r.name.isSimilar(other.name)
	}
	return r.name.equal(other.name) && r.Start.Sub(other.Start).Abs() <= talks.EventSpan
}
