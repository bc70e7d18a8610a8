package program

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"shoal/internal/catalog/breaktitle"
)

// entryKey is equal for rows that describe the same talk, such as one row for each of its speakers.
type entryKey struct {
	room, title string
	start       int64 // Unix time
}

// entryPlace is the index of a talk's room, and of the talk in that room.
type entryPlace struct{ room, talk int }

// add validates a talk of the current row and adds it to a room, which it creates if necessary. It
// leaves out an untitled talk. A break gets DoNotRecord. The entry seems to be one if the file calls it
// a break (isBreakInFile) or its title suggests that, but the user's choice for the row overrules both.
func (im *importer) add(room string, t fileTalk, isBreakInFile bool) error {
	if err := im.checkLimits(t); err != nil {
		return err
	}
	room, t.Title, t.Speakers = plainText(room, " "), cleanText(t.Title), cleanText(t.Speakers)
	t.add(readTitle(room))
	// A date far from the expected one raises a question about the year. It is checked before the user's
	// chosen year is applied, so that the question stays once it is answered.
	isFar := im.defaults.isFar(t.Start)
	t.Start, t.End = im.defaults.inChosenYear(t.Start, t.End)
	t.Start, t.End = t.Start.UTC(), t.End.UTC()
	choice := im.choice()
	if choice.includes() { // the user wants the row, even if it has no title
		t.Title = cmp.Or(t.Title, im.row.Text, "?")
	}
	if t.Title == "" {
		im.leaveOut(noteUntitled)
		im.reserve(room, t.Start, t.End) // it may be a real session, so no break may cover its time
		return nil
	}
	if err := checkTimes(t); err != nil {
		im.reserve(room, t.Start, t.Start)
		return err
	}
	seemsBreak := isBreakInFile || breaktitle.IsBreak(t.Title, t.Speakers)
	// Entries with the same title are numbered. One that is left out counts too, so that the later ones
	// keep their IDs.
	t.ID = im.newID(t, seemsBreak)
	if choice.kind == breakRow {
		// An earlier import may have stored the entry as a talk. With the same ID, the merge would take
		// that for the organizer's decision that it is no break; see roomMerge.isBreak.
		t.ID = hashID("chosen break " + t.ID)
	}
	if choice.excludes() {
		im.leaveOut(reasonChosen)
		im.reserve(room, t.Start, t.End)
		return nil
	}
	if im.row.Start.IsZero() { // a series adds several talks, and its row shows the first
		im.row.Room, im.row.Start = room, t.Start
	}
	if isFar {
		im.ask(askYear, im.row)
	}
	key := entryKey{room: room, title: strings.ToLower(t.Title), start: t.Start.Unix()}
	if place, isRepeated := im.places[key]; isRepeated && !choice.includes() {
		im.join(&im.Rooms[place.room].Talks[place.talk], t)
		return nil
	}
	im.askAboutTitle(t, isBreakInFile)
	countsAsBreak := choice.kind == breakRow || seemsBreak && choice.kind != talkRow && !t.speakerMayRefuse()
	im.places[key] = im.insert(room, t, countsAsBreak)
	return nil
}

// askAboutTitle asks if a title leaves open whether the entry is a break, or mentions a cancellation.
// isBreakInFile says that the file calls the entry a break.
func (im *importer) askAboutTitle(t fileTalk, isBreakInFile bool) {
	if breaktitle.IsUnsure(t.Title, t.Speakers) && !isBreakInFile {
		im.ask(askBreak, im.row)
	}
	if mentionsCancellation(t.Title) {
		im.ask(askCancelled, im.row)
	}
}

func checkTimes(t fileTalk) error {
	switch {
	case !plausible(t.Start) || !plausible(t.End):
		return fmt.Errorf("the date of %q is not between 1970 and 2200", t.Title)
	case t.End.Before(t.Start):
		return fmt.Errorf("%q ends before it starts", t.Title)
	}
	return nil
}

// newID returns a hash of a talk's ID or title in the file, so that it stays the same when the file is
// imported again.
func (im *importer) newID(t fileTalk, seemsBreak bool) string {
	id := cmp.Or(strings.TrimSpace(t.ID), t.Title)
	if seemsBreak {
		// A break gets another ID than a talk with the same title. If a stored program has this ID
		// without DoNotRecord, its organizer must therefore have decided that it is no break.
		id = "break " + id
	}
	// The hash includes how often this ID has occurred, so that repeated entries get different IDs.
	im.ids[id]++
	return hashID(fmt.Sprintf("%d %s", im.ids[id], id))
}

func hashID(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// insert appends the current row's talk or break to a room.
func (im *importer) insert(room string, t fileTalk, countsAsBreak bool) entryPlace {
	im.isBreak[t.ID], im.isRefused[t.ID], im.rowOf[t.ID] = countsAsBreak, t.DoNotRecord, im.row
	im.row.Talks = append(im.row.Talks, t.ID)
	kind := talkRow
	if countsAsBreak {
		kind = breakRow
	}
	im.setKind(kind, im.row.Reason)
	// Breaks lists the entries that are unrecorded only because they are breaks. If the file itself
	// forbids the recording, the entry is not listed.
	if countsAsBreak && !t.DoNotRecord {
		t.DoNotRecord = true
		im.Breaks = append(im.Breaks, t.ID)
	}
	i := slices.IndexFunc(im.Rooms, func(r importedRoom) bool { return r.Name == room })
	if i < 0 {
		i = len(im.Rooms)
		im.Rooms = append(im.Rooms, importedRoom{Name: room})
	}
	im.Rooms[i].Talks = append(im.Rooms[i].Talks, t)
	return entryPlace{room: i, talk: len(im.Rooms[i].Talks) - 1}
}

// join adds what the current row says to the same talk from an earlier row. If one of the speakers
// refuses a recording, the talk is not recorded.
func (im *importer) join(first *fileTalk, again fileTalk) {
	if len(im.row.Talks) == 0 { // the other dates of a series may be new
		im.setKind(joinedRow, "")
	}
	names := strings.Split(first.Speakers, ", ")
	for name := range strings.SplitSeq(again.Speakers, ", ") {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	first.Speakers = cleanText(joinFilled(names, ", "))
	first.Abstract = cmp.Or(first.Abstract, again.Abstract)
	first.add(again.statement)
	if again.End.After(first.End) {
		first.End = again.End
	}
	if again.DoNotRecord {
		first.DoNotRecord, im.isRefused[first.ID] = true, true
		im.Breaks = slices.DeleteFunc(im.Breaks, func(id string) bool { return id == first.ID })
	}
}
