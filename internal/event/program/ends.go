package program

import (
	"slices"
	"time"
)

// defaultLength is the length of a day's last talk in a table without end times.
const defaultLength = 30 * time.Minute

// completeTimes sorts each room's talks, fills in the missing ends, and keeps the breaks out of the
// time of other rows. A talk that runs into the time of an unrecorded entry gets a private replay
// (see talks.Store.Withheld), so a break that is too long would hide real sessions.
func (im *importer) completeTimes() {
	starts := im.allStarts()
	for _, room := range im.Rooms {
		// fillEnds ends each entry at the next one's start, so of two with the same start, the first gets
		// no length. That must be the break. sortFileTalks keeps this order among equal starts.
		slices.SortStableFunc(room.Talks, func(a, b fileTalk) int { return im.rank(a) - im.rank(b) })
		sortFileTalks(room.Talks)
		if im.hasOpenEnds {
			im.fillEnds(room.Talks, starts)
		}
		busy := im.busySpans(room)
		for i, t := range room.Talks {
			// A break that the file itself marks as unrecorded keeps its time, like any such talk.
			if im.isBreak[t.ID] && !im.isRefused[t.ID] {
				im.fitBreak(&room.Talks[i], busy)
			}
		}
		sortFileTalks(room.Talks)
	}
}

// rank orders breaks before talks.
func (im *importer) rank(t fileTalk) int {
	if im.isBreak[t.ID] {
		return 0
	}
	return 1
}

// allStarts returns the sorted starts of the rows in all rooms, including those that were left out.
func (im *importer) allStarts() (starts []time.Time) {
	for _, room := range im.Rooms {
		for _, t := range room.Talks {
			starts = append(starts, t.Start)
		}
	}
	for _, s := range im.reserved {
		starts = append(starts, s.start)
	}
	slices.SortFunc(starts, time.Time.Compare)
	return slices.CompactFunc(starts, time.Time.Equal)
}

// fillEnds sets the missing ends of a room's sorted talks. Such a talk lasts until the next one if
// that starts within maxLength, and otherwise for defaultLength. A break also ends at the next of the
// file's starts, because a row of another room or without a title may concern this room too.
func (im *importer) fillEnds(all []fileTalk, starts []time.Time) {
	const maxLength = 4 * time.Hour
	for i := range all {
		t := &all[i]
		if t.End.After(t.Start) {
			continue
		}
		if i+1 < len(all) && all[i+1].Start.Sub(t.Start) <= maxLength {
			t.End = all[i+1].Start
		} else if end := t.Start.Add(defaultLength); plausible(end) {
			t.End = end
		}
		own, _ := slices.BinarySearchFunc(starts, t.Start, time.Time.Compare)
		if next := own + 1; im.isBreak[t.ID] && next < len(starts) && starts[next].Before(t.End) {
			t.End = starts[next]
		}
	}
}

// busySpans returns the times of a room's talks and of its rows that were left out, by their start.
func (im *importer) busySpans(room importedRoom) (busy []span) {
	for _, t := range room.Talks {
		if !im.isBreak[t.ID] {
			busy = append(busy, span{room: room.Name, start: t.Start, end: t.End})
		}
	}
	for _, s := range im.reserved {
		if s.room == room.Name {
			busy = append(busy, s)
		}
	}
	slices.SortFunc(busy, func(a, b span) int { return a.start.Compare(b.start) })
	return busy
}

// fitBreak shortens a break to its first stretch that is not busy. If it has none, it gets no length.
func (im *importer) fitBreak(pause *fileTalk, busy []span) {
	start, end := pause.Start, pause.End
	for _, s := range busy {
		if !s.start.Before(end) {
			break
		}
		if s.start.After(start) { // s begins during the break
			end = s.start
		} else if s.end.After(start) { // s covers the break's beginning
			start = s.end
		}
	}
	if !start.Before(end) {
		start, end = pause.Start, pause.Start
	}
	if !start.Equal(pause.Start) || !end.Equal(pause.End) {
		im.note(noteShortBreak)
	}
	pause.Start, pause.End = start, end
}
