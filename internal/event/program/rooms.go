package program

import (
	"slices"
	"strings"
)

// allRoomsNames holds the ways to write "all rooms", as plainWord returns them.
var allRoomsNames = strings.Fields(`all allrooms alltracks allstages allhalls allvenues alllocations ` +
	`allareas everyroom everywhere everyone both bothrooms
	alle alleraume allesale allebuhnen uberall beide beideraume tous toutes toutessalles touteslessalles partout
	todas todos todaslassalas ambas ambassalas tutte tutti tuttelesale tutteleaule entrambe ovunque todasassalas`)

func meansAllRooms(name string) bool {
	return name == "*" || slices.Contains(allRoomsNames, plainWord(name))
}

// copyEntriesToRooms copies the entries that belong to no single room into the rooms. Those are the entries for
// all rooms, the breaks without a room, and the breaks in a place without talks, such as a foyer.
func (im *importer) copyEntriesToRooms() error {
	rooms, shared := im.separateSharedEntries()
	if len(rooms) == 0 && len(shared) > 0 {
		im.Rooms = []importedRoom{{Talks: shared}}
		return nil
	}
	im.Rooms = rooms
	for _, entry := range shared {
		if err := im.copyEntry(entry); err != nil {
			return err
		}
	}
	return nil
}

// separateSharedEntries returns the real rooms, and the entries that belong to no single one.
func (im *importer) separateSharedEntries() (rooms []importedRoom, shared []fileTalk) {
	isTalk := func(t fileTalk) bool { return !im.isBreak[t.ID] }
	for _, room := range im.Rooms {
		if meansAllRooms(room.Name) || !slices.ContainsFunc(room.Talks, isTalk) {
			shared = append(shared, room.Talks...)
			continue
		}
		// The unnamed room keeps its talks, and its breaks are offered to all rooms.
		if room.Name == "" {
			shared = append(shared, slices.DeleteFunc(slices.Clone(room.Talks), isTalk)...)
		}
		rooms = append(rooms, room)
	}
	return rooms, shared
}

// copyEntry adds a shared entry to each room that is in use then. A break skips the occupied rooms.
func (im *importer) copyEntry(entry fileTalk) error {
	isSharedBreak := im.isBreak[entry.ID]
	if !isSharedBreak {
		im.note(noteAllRooms)
	}
	occupiesEntry := func(t fileTalk) bool { return im.occupies(t, entry) }
	for _, room := range roomsInUse(im.Rooms, entry) {
		if isSharedBreak && slices.ContainsFunc(room.Talks, occupiesEntry) {
			continue
		}
		if err := im.checkLimits(entry); err != nil {
			return err
		}
		room.Talks = append(room.Talks, entry)
	}
	return nil
}

// roomsInUse returns the rooms that have something within half a day of an entry, or else all rooms.
func roomsInUse(rooms []importedRoom, entry fileTalk) []*importedRoom {
	var all, inUse []*importedRoom
	for i := range rooms {
		all = append(all, &rooms[i])
		if slices.ContainsFunc(rooms[i].Talks, func(t fileTalk) bool { return t.Start.Sub(entry.Start).Abs() < day/2 }) {
			inUse = append(inUse, &rooms[i])
		}
	}
	if inUse == nil {
		return all
	}
	return inUse
}

// occupies reports whether a talk takes a break's time, as a long workshop does. Such a room does not
// get the break. Breaks are unrecorded, and a talk that runs into the time of an unrecorded entry gets
// a private replay; see talks.Store.Withheld.
func (im *importer) occupies(t, pause fileTalk) bool {
	if im.isBreak[t.ID] { // a long one, such as a day's registration, is shortened later
		return t.Start.Equal(pause.Start)
	}
	spansPause := t.Start.Before(pause.Start) && t.End.After(pause.Start) && !t.End.Before(pause.End)
	return t.Start.Equal(pause.Start) || spansPause
}
