package program

import (
	"slices"
	"time"

	"shoal/internal/event/talks"
)

// A refusal says that a talk must not be recorded (see the package comment). An imported file may have
// that talk in another room or under another title. This file finds the talk for each of an event's
// refusals, or asks a person which one it is. An "entry" is a talk of the file, as opposed to a stored one.
// A refusal is "placed" while its talk is in a stored program. A talk's "name" is its title and speakers,
// and from the strictest to the loosest, names are equal, same, similar or related (see likeness.go).

// refusalQuestion asks which talk a refusal is about.
type refusalQuestion struct {
	Refusal  talks.Refusal   `json:"refusal"`
	Options  []refusalOption `json:"options" doc:"The similar talks, and then those that are new. It may be empty."`
	Answered bool            `json:"answered" doc:"The request has a valid answer."`
}

type refusalOption struct {
	Talk     string    `json:"talk" doc:"The ID in the file."`
	Room     string    `json:"room" doc:"The name in the file."`
	Title    string    `json:"title"`
	Speakers string    `json:"speakers"`
	Start    time.Time `json:"start"`
}

type refusalAnswer struct {
	Refusal string `json:"refusal" rule:"required,max=64" doc:"The key of a question's refusal."`
	Talk    string `json:"talk" rule:"max=64" doc:"One of its options, or empty for none of them."`
}

// fileEntry is a talk of the file.
type fileEntry struct {
	candidate
	in       *fileRoom
	refusals []refusal // those that are about it
}

func (e *fileEntry) isUnrecorded() bool { return e.DoNotRecord || len(e.refusals) > 0 }

// matcher compares the talks of a file with those of an event.
type matcher struct {
	rooms    []fileRoom
	entries  []*fileEntry // without the breaks
	refusals []refusal
	recorded []candidate // the event's talks that have no DoNotRecord
	doubts   map[roomTalk]talks.Doubt
}

func newMatcher(e talks.Event, rooms []fileRoom) *matcher {
	e = reviewRefusals(e, nil)
	m := &matcher{rooms: rooms, refusals: refusalsOf(e), recorded: recordedTalks(e), doubts: doubtsByTalk(e)}
	for i := range rooms {
		room := &rooms[i]
		for _, t := range room.Talks {
			if !slices.Contains(room.Breaks, t.ID) {
				m.entries = append(m.entries, &fileEntry{candidate: newCandidate(room.Stream, t.Talk), in: room})
			}
		}
	}
	return m
}

// match gives each refusal to its entries, and returns the questions about the uncertain ones.
func (m *matcher) match(answers []refusalAnswer) []refusalQuestion {
	isFound := map[string]bool{}
	for _, r := range m.refusals {
		for _, e := range m.certainEntries(r) {
			e.refusals = append(e.refusals, r)
			isFound[r.Key] = true
		}
	}
	// All options are listed before an answer is applied, so that no answer changes another question.
	options := map[string][]*fileEntry{}
	var unsure []refusal
	for _, r := range m.refusals {
		if entries, mustAsk := m.options(r, isFound[r.Key]); mustAsk {
			options[r.Key] = entries
			unsure = append(unsure, r)
		}
	}
	questions := []refusalQuestion{}
	for _, r := range unsure {
		questions = append(questions, ask(r, options[r.Key], answers))
	}
	return questions
}

// ask returns the question about a refusal. If it has an answer, the chosen entry gets the refusal.
func ask(r refusal, options []*fileEntry, answers []refusalAnswer) refusalQuestion {
	q := refusalQuestion{Refusal: r.Refusal, Options: []refusalOption{}}
	q.Answered = slices.Contains(answers, refusalAnswer{Refusal: r.Key})
	for _, e := range options {
		q.Options = append(q.Options, refusalOption{Talk: e.ID, Room: e.in.Name, Title: e.Title, Speakers: e.Speakers, Start: e.Start})
		if slices.Contains(answers, refusalAnswer{Refusal: r.Key, Talk: e.ID}) {
			e.refusals = append(e.refusals, r)
			q.Answered = true
		}
	}
	return q
}

func (m *matcher) filter(keep func(*fileEntry) bool) []*fileEntry {
	return slices.DeleteFunc(slices.Clone(m.entries), func(e *fileEntry) bool { return !keep(e) })
}

// isReplaced reports whether the import replaces the program that has the refused talk.
func (m *matcher) isReplaced(r refusal) bool {
	return r.isPlaced && slices.ContainsFunc(m.rooms, func(room fileRoom) bool { return room.Stream == r.Room && !room.Skip })
}

// certainEntries returns the entries that a refusal is about beyond doubt. There are several only for a
// talk that the file has in several rooms.
func (m *matcher) certainEntries(r refusal) []*fileEntry {
	isReplaced := m.isReplaced(r)
	same := m.filter(func(e *fileEntry) bool { return r.name.isSame(e.name) && (isReplaced || r.isInEvent(e.candidate)) })
	// A talk with the same room, start and name has not changed, whatever else resembles it.
	for _, e := range same {
		if r.isPlaced && e.room == r.Room && e.Start.Equal(r.Start) && e.name.equal(r.name) {
			return []*fileEntry{e}
		}
	}
	if len(same) == 0 && isReplaced {
		// A file with IDs of its own identifies a talk under a new title.
		return m.filter(func(e *fileEntry) bool { return e.ID == r.Talk && r.name.speakersFit(e.name) && m.isNew(e) })
	}
	if m.isNameEnough(r, same) {
		return same
	}
	return nil
}

// isNameEnough reports whether the entries with a refusal's name are surely the refused talk. The name
// must be unambiguous: the file has one talk with it, and the event has no recorded talk with it (a
// twin), which the entry could be instead.
func (m *matcher) isNameEnough(r refusal, same []*fileEntry) bool {
	isOneTalk := !slices.ContainsFunc(same, func(e *fileEntry) bool { return e.ID != same[0].ID })
	hasTwin := slices.ContainsFunc(m.recorded, func(c candidate) bool { return r.isInEvent(c) && r.name.isSame(c.name) })
	// Each room may have its own "Opening", so a title alone does not show that a talk has moved.
	mayHaveMoved := m.isReplaced(r) || !r.isPlaced || r.name.speakers != ""
	return isOneTalk && !hasTwin && mayHaveMoved
}

// options returns the entries that a refusal may be about, and whether a person must choose. isFound
// says that the refusal has certain entries already.
func (m *matcher) options(r refusal, isFound bool) (entries []*fileEntry, mustAsk bool) {
	possible := m.filter(func(e *fileEntry) bool {
		if e.isUnrecorded() {
			return false
		}
		// Once the talk is found, only a second entry for it is of interest, which needs a closer likeness.
		if isFound {
			return r.isSimilar(e.candidate) || m.isInDoubt(e, r)
		}
		// isRelated requires a date within the event. If the talk's program is replaced, the same name
		// counts at any date.
		return r.isRelated(e.candidate) || m.isInDoubt(e, r) || m.isReplaced(r) && r.name.isSame(e.name)
	})
	isUnrecordedAnyway := slices.ContainsFunc(m.entries, func(e *fileEntry) bool { return e.isUnrecorded() && r.name.isSame(e.name) })
	// The import would drop the refused talk. It may have been renamed beyond recognition, so always ask,
	// and offer every new talk too.
	if m.isReplaced(r) && !isFound && !isUnrecordedAnyway {
		others := m.filter(func(e *fileEntry) bool { return !e.isUnrecorded() && !slices.Contains(possible, e) && m.isNew(e) })
		return append(possible, others...), true
	}
	possible = slices.DeleteFunc(possible, func(e *fileEntry) bool { return e.in.Skip || m.isToldApart(e, r, isFound) })
	return possible, len(possible) > 0
}

// isNew reports whether the event has no recorded talk with the entry's title and speakers.
func (m *matcher) isNew(e *fileEntry) bool {
	return !slices.ContainsFunc(m.recorded, func(c candidate) bool { return c.name.equal(e.name) })
}

// isInDoubt reports whether the entry is a stored talk that waits for a decision about a refusal.
func (m *matcher) isInDoubt(e *fileEntry, r refusal) bool {
	return slices.ContainsFunc(m.recorded, func(c candidate) bool { return m.doubts[c.key()].Refusal == r.Key && c.name.equal(e.name) })
}

// isToldApart reports whether the entry is a stored talk whose doubt is settled, so that nobody needs to
// be asked again. If the entry has the name of a refusal that was not found, it could be the refused talk
// instead. It must then also have the stored talk's room and start.
func (m *matcher) isToldApart(e *fileEntry, r refusal, isFound bool) bool {
	nameSuffices := isFound || !r.name.isSame(e.name)
	return slices.ContainsFunc(m.recorded, func(c candidate) bool {
		isUnchanged := c.room == e.room && c.Start.Equal(e.Start)
		return c.name.equal(e.name) && c.isSettledBy(m.doubts[c.key()]) && (nameSuffices || isUnchanged)
	})
}
