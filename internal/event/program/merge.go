package program

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"shoal/internal/event/talks"
)

// This file merges an imported file into the stored programs. The file's talks replace the stored ones,
// but no speaker's refusal to be recorded may get lost (see the package comment). A matcher first finds
// the talk of each refusal. A roomMerge then builds each room's program.

// fileRoom is a room of an imported file.
type fileRoom struct {
	Name         string        `json:"name" rule:"max=200"`
	Stream       string        `json:"stream" rule:"max=36" doc:"UUID of the room's stream, if it has one. Saving needs it."`
	Skip         bool          `json:"skip" doc:"The room is not imported. Its talks only show where a refused talk has gone."`
	FindStream   bool          `json:"findStream" doc:"In a preview, look for the stream that has this room's talks under another name."`
	Talks        []fileTalk    `json:"talks"`
	Breaks       []string      `json:"breaks" doc:"As in readProgram."`
	BreakChoices []breakChoice `json:"breakChoices" rule:"max=240" doc:"The organizer's corrections. They never clear a refusal."`
}

type breakChoice struct {
	Talk    string `json:"talk" rule:"max=64" doc:"The ID in the merged program."`
	IsBreak bool   `json:"isBreak"`
}

// mergedRoom is the program that an import results in.
type mergedRoom struct {
	Stream string       `json:"stream,omitempty" doc:"UUID of the stream whose program is replaced."`
	Talks  []talks.Talk `json:"talks"`
	Breaks []string     `json:"breaks" doc:"The IDs of the talks that have doNotRecord only because they are breaks."`
}

type mergedProgram struct {
	Rooms     []mergedRoom      `json:"rooms" doc:"One for each room of the request. A skipped room has no talks."`
	Questions []refusalQuestion `json:"questions" doc:"The refusals that could not be matched to exactly one talk."`
	Doubts    []consentDoubt    `json:"doubts" doc:"The talks whose consent is unclear. They are recorded privately until consentAnswers or decideTalk says otherwise."`
	Saved     bool              `json:"saved" doc:"False for a preview, and while a question has no answer."`
	EventName *string           `json:"eventName,omitempty" doc:"The name that the event had before this import. Absent until every node is upgraded."`
}

func (p mergedProgram) hasOpenQuestions() bool {
	return slices.ContainsFunc(p.Questions, func(q refusalQuestion) bool { return !q.Answered })
}

// mergeFile merges a file's rooms into an event. The change must not be saved while a question is open.
// streams has the video IDs of the rooms, by UUID.
func mergeFile(e talks.Event, request mergeRequest, streams map[string]int64) (mergedProgram, eventChange) {
	rooms := request.Rooms
	m := newMatcher(e, rooms)
	result := mergedProgram{Rooms: []mergedRoom{}, Questions: m.match(request.Answers)}
	change := eventChange{allowed: map[roomTalk]bool{}, statements: map[roomTalk]statement{}, consented: map[roomTalk]bool{}}
	answers := map[consentAnswer]bool{}
	for _, a := range request.ConsentAnswers {
		answers[a] = true
	}
	recorded := map[roomTalk]consentDoubt{}
	for i := range rooms {
		room := &rooms[i]
		refused := m.filter(func(e *fileEntry) bool { return e.in == room && len(e.refusals) > 0 })
		change.passOn(refused)
		if room.Skip {
			result.Rooms = append(result.Rooms, mergedRoom{Talks: []talks.Talk{}, Breaks: []string{}})
			continue
		}
		stored := programOf(e, room.Stream)
		merged, ids := roomMerge{file: room, stored: stored, refused: refused, answers: answers, keepsRefusals: e.KeepsRefusals}.run()
		result.Rooms = append(result.Rooms, merged)
		for _, t := range room.Talks {
			key := roomTalk{room: room.Stream, talk: ids[t.ID]}
			change.statements[key], change.consented[key] = t.statement, answers[consentAnswer{Talk: t.ID}]
			if !isUnrecorded(merged.Talks, key.talk) {
				recorded[key] = consentDoubt{Talk: t.ID, Room: room.Name, Title: t.Title, Speakers: t.Speakers, Start: t.Start}
			}
		}
		program := talks.Program{Revision: stored.Revision, Talks: merged.Talks}
		change.rooms = append(change.rooms, talks.Room{ID: streams[room.Stream], UUID: room.Stream, Program: program})
		for _, t := range merged.Talks {
			// The matcher has checked every talk of the file against the refusals, so none needs to come
			// into doubt. The running talk is the exception, because it stays even if the file lacks it.
			isNotRunning := stored.Now == nil || stored.Now.ID != t.ID
			change.allowed[roomTalk{room: room.Stream, talk: t.ID}] = isNotRunning
		}
	}
	if !e.KeepsRefusals { // during an upgrade, a refusal cannot be stored apart from a program
		change.added = nil
	}
	result.Doubts = listDoubts(change.planConsents(e), recorded)
	return result, change
}

// passOn ends the refusals of the given entries, which get DoNotRecord and so become refusals themselves.
// An entry of a skipped room is not saved, so its refusal remains. If the entry has another name, a
// refusal with that name is added, so that a later import of the room will find it.
func (c *eventChange) passOn(refused []*fileEntry) {
	for _, e := range refused {
		for _, r := range e.refusals {
			switch {
			case !e.in.Skip:
				c.ended = append(c.ended, r.Refusal)
			case !r.name.equal(e.name):
				c.added = append(c.added, talks.NewRefusal(e.room, e.Talk))
			}
		}
	}
}

// roomMerge merges the talks of one room.
type roomMerge struct {
	file          *fileRoom
	stored        talks.Program
	refused       []*fileEntry // the room's entries that a refusal is about
	answers       map[consentAnswer]bool
	keepsRefusals bool // false during an upgrade, while only programs can store refusals
}

// run returns the room's new program. A talk that is already there keeps its ID, and its abstract if the
// file has none. The running talk stays, even if the file lacks it. ids maps the file's IDs to the program's.
func (m roomMerge) run() (merged mergedRoom, ids map[string]string) {
	pairs, unpaired := m.pair()
	merged, ids = mergedRoom{Stream: m.file.Stream, Talks: []talks.Talk{}, Breaks: []string{}}, map[string]string{}
	for _, entry := range m.file.Talks {
		t := entry.Talk
		old, isStored := pairs[t.ID]
		isBreak := m.isBreak(t, old)
		t.DoNotRecord = m.isRefused(t) || isBreak
		allowsChoice := !t.DoNotRecord || isBreak // false for a refusal, which no breakChoice may clear
		if isStored {
			t.ID, t.Abstract = old.ID, cmp.Or(t.Abstract, old.Abstract)
		} else {
			t.ID = m.unusedID(t.ID)
		}
		ids[entry.ID] = t.ID
		if i := slices.IndexFunc(m.file.BreakChoices, func(c breakChoice) bool { return c.Talk == t.ID }); i >= 0 && allowsChoice {
			isBreak = m.file.BreakChoices[i].IsBreak
			t.DoNotRecord = isBreak
		}
		if isBreak {
			merged.Breaks = append(merged.Breaks, t.ID)
			t.MarkedBreak = !t.IsBreak() // only what the title does not show is stored
		}
		merged.Talks = append(merged.Talks, t)
	}
	for _, old := range unpaired {
		isRunning := m.stored.Now != nil && m.stored.Now.ID == old.ID
		// During an upgrade only programs can hold refusals, so a refused talk stays too.
		if isRunning || old.IsRefused() && !m.keepsRefusals {
			merged.Talks = append(merged.Talks, old)
		}
	}
	sortTalks(merged.Talks)
	return merged, ids
}

// isRefused reports whether the file, an answer or the event has a refusal for one of the file's talks.
func (m roomMerge) isRefused(t talks.Talk) bool {
	isMarked := t.DoNotRecord && !slices.Contains(m.file.Breaks, t.ID) || m.answers[consentAnswer{Talk: t.ID, Refused: true}]
	return isMarked || slices.ContainsFunc(m.refused, func(e *fileEntry) bool { return e.ID == t.ID })
}

// isBreak reports whether one of the file's talks is a break. old is its stored version, or zero.
func (m roomMerge) isBreak(t, old talks.Talk) bool {
	if m.isRefused(t) {
		return false
	}
	// An import gives a break DoNotRecord, and another ID than a talk with its title (see newID). If that
	// ID is stored without DoNotRecord, the organizer has therefore decided that it is no break.
	wasCleared := old.ID == t.ID && !old.DoNotRecord
	// t is not refused, so if old is unrecorded, it is a break (see mayPair) and stays one.
	return slices.Contains(m.file.Breaks, t.ID) && !wasCleared || old.DoNotRecord
}

// unusedID returns id, or another one if a stored talk has it. The room's recordings refer to that talk.
func (m roomMerge) unusedID(id string) string {
	for slices.ContainsFunc(m.stored.Talks, func(t talks.Talk) bool { return t.ID == id }) {
		id = fmt.Sprintf("%.12x", sha256.Sum256([]byte(id)))
	}
	return id
}

// pair returns the stored version of the file's talks, by their IDs, and the stored talks that are left.
func (m roomMerge) pair() (pairs map[string]talks.Talk, unpaired []talks.Talk) {
	stored, imported := m.candidates(m.stored.Talks), m.candidates(plainTalks(m.file.Talks))
	pairs = map[string]talks.Talk{}
	// Each rule is tried for all talks before the next, so that a weak match cannot take a stored talk
	// away from a better one.
	for _, fits := range m.pairingRules() {
		for _, t := range imported {
			if _, isPaired := pairs[t.ID]; isPaired {
				continue
			}
			if i := slices.IndexFunc(stored, func(old candidate) bool { return fits(old, t) }); i >= 0 {
				pairs[t.ID] = stored[i].Talk
				stored = slices.Delete(stored, i, i+1)
			}
		}
	}
	for _, old := range stored {
		unpaired = append(unpaired, old.Talk)
	}
	return pairs, unpaired
}

// pairingRules returns the tests for whether t is the new version of old, from the strongest evidence
// to the weakest.
func (m roomMerge) pairingRules() []func(old, t candidate) bool {
	equalNameAndStart := func(old, t candidate) bool {
		return old.name.equal(t.name) && old.Start.Equal(t.Start) && m.mayPair(old, t)
	}
	sameIDAndName := func(old, t candidate) bool { return old.ID == t.ID && old.name.isSame(t.name) && m.mayPair(old, t) }
	sameName := func(old, t candidate) bool { return old.name.isSame(t.name) && m.mayPair(old, t) }
	sameID := func(old, t candidate) bool { return old.ID == t.ID && m.mayPair(old, t) }
	sameTitle := func(old, t candidate) bool { return old.name.title == t.name.title && m.mayPair(old, t) }
	relatedAtStart := func(old, t candidate) bool {
		return old.Start.Equal(t.Start) && old.name.isRelated(t.name) && m.mayRename(old, t)
	}
	similarName := func(old, t candidate) bool { return old.name.isSimilar(t.name) && m.mayRename(old, t) }
	// The running talk would otherwise stay beside the one that has taken its place.
	replacesRunning := func(old, t candidate) bool {
		isRunning := m.stored.Now != nil && m.stored.Now.ID == old.ID
		return isRunning && old.Start.Equal(t.Start) && old.name.speakersFit(t.name) && m.mayRename(old, t)
	}
	return []func(old, t candidate) bool{
		m.hasRefusalOf, equalNameAndStart, sameIDAndName, sameName, sameID, sameTitle,
		relatedAtStart, similarName, isRenamedBreak, replacesRunning,
	}
}

// mayRename is like mayPair for a talk under another title, which must also be of the same kind and event.
func (m roomMerge) mayRename(old, t candidate) bool {
	isSameKind := old.IsBreak() == slices.Contains(m.file.Breaks, t.ID)
	return isSameKind && old.Start.Sub(t.Start).Abs() <= talks.EventSpan && m.mayPair(old, t)
}

func (m roomMerge) candidates(all []talks.Talk) (result []candidate) {
	for _, t := range all {
		result = append(result, newCandidate(m.file.Stream, t))
	}
	return result
}

// hasRefusalOf reports whether the matcher has given a stored talk's refusal to one of the file's talks.
func (m roomMerge) hasRefusalOf(old, t candidate) bool {
	isOfOld := func(r refusal) bool { return r.isPlaced && r.Room == old.room && r.Talk == old.ID }
	return slices.ContainsFunc(m.refused, func(e *fileEntry) bool { return e.ID == t.ID && slices.ContainsFunc(e.refusals, isOfOld) })
}

// mayPair reports whether t may be the new version of old. If old is refused, t must be too. Otherwise the
// matcher has found t to be another talk, which must not inherit the ID and DoNotRecord of old. Nor may
// a speaker's refusal take over the ID of a break, which would remain one.
func (m roomMerge) mayPair(old, t candidate) bool {
	if old.IsBreak() && !slices.Contains(m.file.Breaks, t.ID) {
		return !slices.ContainsFunc(m.file.Talks, func(entry fileTalk) bool { return entry.ID == t.ID && entry.speakerMayRefuse() })
	}
	return !old.Talk.IsRefused() || m.isRefused(t.Talk)
}

// isRenamedBreak reports whether t has no speakers, and exactly the times of a stored break.
func isRenamedBreak(old, t candidate) bool {
	return t.Speakers == "" && old.Start.Equal(t.Start) && old.End.Equal(t.End) && old.Talk.IsBreak()
}
