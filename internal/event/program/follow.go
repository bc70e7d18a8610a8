package program

import (
	"slices"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

// This file keeps a room's stream and its announced start times when its program changes.

// findStreams gives each room that asks for it the stream whose program it continues. Either may have
// been renamed. That is the stream of no other room, of whose talks the file has the most, and at least half.
func findStreams(e talks.Event, rooms []fileRoom) {
	own := ownTalks(e)
	for i := range rooms {
		room := &rooms[i]
		if !room.FindStream || room.Stream != "" {
			continue
		}
		var entries []candidate
		for _, t := range room.Talks[:min(len(room.Talks), maxRoomTalks)] {
			entries = append(entries, newCandidate("", t.Talk))
		}
		best := 0
		for _, stored := range e.Rooms {
			if slices.ContainsFunc(rooms, func(r fileRoom) bool { return r.Stream == stored.UUID }) {
				continue
			}
			if shared := countShared(own[stored.UUID], entries); shared > best && 2*shared >= len(own[stored.UUID]) {
				best, room.Stream = shared, stored.UUID
			}
		}
	}
}

// ownTalks returns each room's talks by its UUID, without the breaks and the entries for several rooms.
func ownTalks(e talks.Event) map[string][]candidate {
	type entry struct {
		title string
		start int64
	}
	counts := map[entry]int{}
	for _, room := range e.Rooms {
		for _, t := range room.Talks {
			counts[entry{t.Title, t.Start.Unix()}]++
		}
	}
	own := map[string][]candidate{}
	for _, room := range e.Rooms {
		for _, t := range room.Talks {
			if !t.IsBreak() && counts[entry{t.Title, t.Start.Unix()}] == 1 {
				own[room.UUID] = append(own[room.UUID], newCandidate(room.UUID, t))
			}
		}
	}
	return own
}

func countShared(stored, entries []candidate) (shared int) {
	for _, t := range stored {
		isSame := func(c candidate) bool { return c.Start.Sub(t.Start).Abs() <= talks.EventSpan && t.name.isSame(c.name) }
		if slices.ContainsFunc(entries, isSame) {
			shared++
		}
	}
	return shared
}

// moveStartTimes makes the countdowns of a saved change's rooms follow their programs. e is the event
// before the change.
func moveStartTimes(c *api.Call, e talks.Event, change eventChange) error {
	ctx, streams := c.Context(), c.Server.Catalog
	for _, room := range change.rooms {
		event, err := streams.Event(ctx, room.UUID)
		if err != nil {
			return err
		}
		starts := movedStarts(event.Schedules, programOf(e, room.UUID).Talks, room.Talks)
		if slices.EqualFunc(starts, event.Schedules, time.Time.Equal) {
			continue
		}
		// Unlike UpdateEvent, this works without quorum.
		_, err = streams.UpdateLive(ctx, room.UUID, catalog.LiveChange{Event: &catalog.EventChange{Schedules: &starts}})
		if err != nil {
			return err
		}
	}
	return nil
}

// movedStarts moves each start time that announces a talk by as much as that talk has moved. The start of
// the whole program follows whichever talk is first.
func movedStarts(starts []time.Time, before, after []talks.Talk) []time.Time {
	const maxLead = 3 * time.Hour // the stream may start with the doors
	moved := slices.Clone(starts)
	for i, start := range starts {
		old := slices.IndexFunc(before, func(t talks.Talk) bool { return !t.Start.Before(start) })
		if old < 0 || before[old].Start.Sub(start) > maxLead || len(after) == 0 {
			continue
		}
		current := 0
		if old > 0 {
			current = slices.IndexFunc(after, func(t talks.Talk) bool { return t.ID == before[old].ID })
		}
		if current >= 0 {
			moved[i] = start.Add(after[current].Start.Sub(before[old].Start))
		}
	}
	return moved
}
