package program

import (
	"slices"
	"testing"

	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

func TestMarkedBreakIsStored(t *testing.T) {
	const file = "A,10,Tides,Bob|A,11,Fika|A,12,Maps,Dan"
	edit := func(c *conference, change func(*talks.Talk)) {
		e := c.event("A")
		room := e.Rooms[0]
		room.Talks = slices.Clone(room.Talks)
		room.Talks[1].MarkedBreak = false // a request does not have it
		change(&room.Talks[1])
		assert.NoError(c.t, saveChange(c.t.Context(), c.store, e, editOf(e, room)))
	}
	for name, tt := range map[string]struct {
		then             func(*conference)
		breaks, refusals int
	}{
		"imported again":  {then: func(c *conference) { c.importRooms(file, "") }, breaks: 1},
		"moved in a file": {then: func(c *conference) { c.importRooms("A,10,Tides,Bob|A,12,Maps,Dan|A,14,Fika", "") }, breaks: 1},
		"no longer in it": {then: func(c *conference) { c.importRooms("A,10,Tides,Bob|A,12,Maps,Dan", "") }},
		"edited": {
			then:   func(c *conference) { edit(c, func(t *talks.Talk) { t.Abstract = "With buns" }) },
			breaks: 1,
		},
		"replaced by a talk": {
			then:     func(c *conference) { edit(c, func(t *talks.Talk) { t.Speakers = "Ann" }) },
			refusals: 1,
		},
		"recorded, and then refused": {
			then: func(c *conference) {
				edit(c, func(t *talks.Talk) { t.DoNotRecord = false })
				edit(c, func(t *talks.Talk) { t.DoNotRecord = true })
			},
			refusals: 1,
		},
		"room deleted": {then: func(c *conference) { c.apply(catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE uuid = 'A'`}) }},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConference(t, true)
			rooms := c.read(file)
			rooms[0].BreakChoices = []breakChoice{{Talk: rooms[0].Talks[1].ID, IsBreak: true}}
			_, change := mergeFile(c.event("A"), mergeRequest{Rooms: rooms}, conferenceRooms)
			assert.NoError(t, saveChange(t.Context(), c.store, c.event("A"), change))
			tt.then(c)
			stored, err := c.store.Get(t.Context(), conferenceRooms["A"])
			assert.NoError(t, err)
			breaks, refusals := findBreaks(stored.Talks), refusalsOf(c.event("A"))
			if len(breaks) != tt.breaks || len(refusals) != tt.refusals {
				t.Errorf("got the breaks %v and the refusals %+v, want %d and %d", breaks, refusals, tt.breaks, tt.refusals)
			}
		})
	}
}
