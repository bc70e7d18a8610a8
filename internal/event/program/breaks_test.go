package program

import (
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog/breaktitle"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

func TestBreaksInFiles(t *testing.T) {
	const head = "Time,Room,Title,Type\n9:00,Hall,A,\n9:00,Annex,B,\n"
	event := func(title, room, clock, more string) string {
		return "SUMMARY:" + title + "\nLOCATION:" + room + "\nDTSTART:20300517T" + clock + "00Z\nDURATION:PT1H" + more
	}
	const lunchInBoth = "Hall: 17 09:00-12:00 A, 17 12:00-12:30 [Lunch]; Annex: 17 09:00-12:00 B, 17 12:00-12:30 [Lunch]"
	checkPrograms(t, []programCase{
		{head + "12:00,All,Lunch,", lunchInBoth, ""},
		{head + "12:00,Toutes les salles,Lunch,", lunchInBoth, ""},
		{head + "12:00,,Lunch,", lunchInBoth, ""},
		{head + "12:00,Canteen,Lunch,", lunchInBoth, ""},
		{head + "12:00,Lunch,,", lunchInBoth, ""},
		{head + "12:00,Hall,Soup kitchen,Break", "Hall: 17 09:00-12:00 A, 17 12:00-12:30 [Soup kitchen]; Annex: 17 09:00-09:30 B", ""},
		{head + "12:00,Hall,Routing,Networking", "Hall: 17 09:00-12:00 A, 17 12:00-12:30 Routing; Annex: 17 09:00-09:30 B", ""},
		{head + "12:00,alle,Keynote,", strings.ReplaceAll(lunchInBoth, "[Lunch]", "Keynote"), "all_rooms"},
		{"Time,Room,Title\n9:00,All,A\n10:00,All,Tea", ": 17 09:00-10:00 A, 17 10:00-10:30 [Tea]", ""},
		{
			"Day,Time,Room,Title\n1,9-10,Hall,A\n1,9-12,Annex,B\n1,10-11,,Tea\n2,9-10,Garden,C",
			"Hall: 17 09:00-10:00 A, 17 10:00-11:00 [Tea]; Annex: 17 09:00-12:00 B; Garden: 18 09:00-10:00 C", "",
		},
		{
			icsFile(event("A", "Hall", "0900", ""), event("Pranzo", "Tutte", "1000", ""), event("Soup", "Hall", "1100", "\nCATEGORIES:Food,Break")),
			"Hall: 17 09:00-10:00 A, 17 10:00-11:00 [Pranzo], 17 11:00-12:00 [Soup]", "",
		},
		{
			icsFile(event("A", "", "0900", ""), event("Lunch - Team", "", "1200", "\nRRULE:FREQ=DAILY;COUNT=2")),
			": 17 09:00-10:00 A, 17 12:00-13:00 [Lunch - Team], 18 12:00-13:00 [Lunch - Team]", "",
		},
		{
			`<schedule><day date="2030-05-17"><room name="Hall">
			<event><start>09:00</start><duration>01:00</duration><title>Coffee chemistry</title></event>
			<event><start>10:00</start><duration>01:00</duration><title>Soup</title><type>break</type></event></room><room name="All rooms">
			<event><start>11:00</start><duration>01:00</duration><title>Kaffeepause</title><recording><optout>false</optout></recording></event>
			</room></day></schedule>`,
			"Hall: 17 09:00-10:00 Coffee chemistry, 17 10:00-11:00 [Soup], 17 11:00-12:00 [Kaffeepause]", "",
		},
	})
}

func TestNextTalkSkipsBreaksBetweenTalks(t *testing.T) {
	all := []talks.Talk{
		{ID: "doors", Title: "Registration", DoNotRecord: true},
		{ID: "a", Title: "A"},
		{ID: "lunch", Title: "Lunch", DoNotRecord: true},
		{ID: "coffee", Title: "Coffee", DoNotRecord: true},
		{ID: "secret", Title: "Secret", DoNotRecord: true},
		{ID: "tea", Title: "Tea"},
		{ID: "dinner", Title: "Dinner", DoNotRecord: true},
	}
	for _, tt := range []struct {
		now  *talks.Talk
		next int
		want string
	}{
		{nil, 0, "a"}, {&all[1], 2, "lunch"}, {nil, 2, "secret"}, {&all[2], 3, "secret"}, {nil, 5, "tea"}, {nil, 6, ""},
	} {
		s := snapshot{Program: talks.Program{Talks: all, Now: tt.now, Next: &all[tt.next]}, breaks: findBreaks(all)}
		s.skipBreaks()
		got := ""
		if s.Next != nil {
			got = s.Next.ID
		}
		if got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

// FuzzBreak checks that a break is never recorded and never makes a room, whatever its title.
func FuzzBreak(f *testing.F) {
	f.Add("Lunch (90 min) & posters - by Example", "Everyone")
	f.Fuzz(func(t *testing.T, title, speakers string) {
		im := newImporter(defaults{})
		start := time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)
		for room, talk := range map[string]talks.Talk{"Hall": {Title: "A"}, "Foyer": {Title: title, Speakers: speakers}} {
			talk.Start, talk.End = start, start
			assert.NoError(t, im.add(room, fileTalk{Talk: talk}, false))
		}
		assert.NoError(t, im.copyEntriesToRooms())
		hasFoyer := slices.ContainsFunc(im.Rooms, func(r importedRoom) bool { return r.Name == "Foyer" })
		if breaktitle.IsBreak(cleanText(title), cleanText(speakers)) && (hasFoyer || len(im.Breaks) != 1) {
			t.Errorf("got %+v", im.importedProgram)
		}
	})
}
