package program

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

func TestCorrectedTitleOfRunningTalk(t *testing.T) {
	for before, after := range map[string]string{
		"A,10,Tidse and maps,Bob": "A,10,Tides and maps,Bob",
		"A,10,Tides,Bob":          "A,10,The moon and the sea,Bob",
		"A,10,To be announced":    "A,10,Tides",
		"A,10,Harbour tides":      "A,9,Harbor tides",
	} {
		c := newConference(t, true)
		c.importRooms(before+"|A,11,Knots,Cleo", "")
		running := programOf(c.event("A"), "A").Talks[0]
		assert.NoError(t, c.store.Start(t.Context(), &catalog.Video{ID: 1, UUID: "A"}, running, talks.Position{}))
		c.importRooms(after+"|A,11,Knots,Cleo", "")
		if p := programOf(c.event("A"), "A"); len(p.Talks) != 2 || p.Now.Title != strings.Split(after, ",")[2] {
			t.Errorf("%s: got %+v, of which %q is running", after, p.Talks, p.Now.Title)
		}
	}
}

func TestRenamedRoomKeepsItsStream(t *testing.T) {
	c := newConference(t, true)
	c.importRooms("A,10,Tides,Bob|A,11,Maps,Dan|B,10,Knots,Cleo|B,11,Clay,Eve|B,14,Wool,Fay|All,9,Opening|All,12,Lunch", "")
	for file, want := range map[string][]string{
		"Hall,10,Tides,Bob|Hall,11,Charts,Dan|Annex,10,Knots,Cleo|Annex,15,Clay,Eve": {"A", "B"},
		"Hall,10,Knots,Cleo|Annex,10,Radios,Gus|All,9,Opening|All,12,Lunch":          {"", ""},
		"Hall,10,Tides,Bob,2031-05-17|Hall,11,Maps,Dan,2031-05-17":                   {""},
		"A,10,Radios,Gus|Hall,10,Tides,Bob|Hall,11,Maps,Dan":                         {"A", ""},
	} {
		rooms := c.read(file)
		for i := range rooms {
			if conferenceRooms[rooms[i].Name] == 0 {
				rooms[i].Stream, rooms[i].FindStream = "", true
			}
		}
		findStreams(c.event("A"), rooms)
		if !slices.EqualFunc(rooms, want, func(r fileRoom, stream string) bool { return r.Stream == stream }) {
			t.Errorf("%s: got %+v, want the streams %q", file, rooms, want)
		}
	}
}

func TestStartTimesFollowProgram(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2030, 5, day, hour, 0, 0, 0, time.UTC) }
	before := []talks.Talk{{ID: "a", Start: at(17, 9)}, {ID: "b", Start: at(18, 10)}}
	after := []talks.Talk{{ID: "new", Start: at(24, 9)}, {ID: "b", Start: at(25, 10)}}
	got := movedStarts([]time.Time{at(10, 9), at(17, 9), at(18, 9), at(30, 9)}, before, after)
	if want := []time.Time{at(10, 9), at(24, 9), at(25, 9), at(30, 9)}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
