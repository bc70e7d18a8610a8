package program

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

// conference has the rooms A, B and C in one channel, and Z in that of another owner.
type conference struct {
	t     *testing.T
	db    *fsmtest.State
	store *talks.Store
}

var conferenceRooms = map[string]int64{"A": 1, "B": 2, "C": 3, "Z": 4}

func channelOf(room string) int64 {
	if room == "Z" {
		return 2
	}
	return 1
}

func newConference(t *testing.T, isUpgraded bool) *conference {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalogtest.Register(reg, catalog.RegisterWithheld)
		talks.Register(reg)
		if isUpgraded {
			talks.RegisterRefusals(reg)
			talks.RegisterScreening(reg)
			talks.RegisterConsent(reg)
		}
	})
	c := &conference{t: t, db: db, store: talks.New(db, db)}
	c.apply(catalogtest.User(1, "alice"))
	c.apply(catalogtest.User(2, "bob"))
	for room, id := range conferenceRooms {
		c.apply(catalogtest.Video(id, room, channelOf(room)))
	}
	c.apply(catalogtest.SQLCommand{SQL: `INSERT INTO live
		(video_id, key, key_hash, permanent, save_replay, replay_privacy, latency, takeover, declared)
		SELECT id, uuid, CAST(uuid AS BLOB), 0, 1, 1, 1, 0, '' FROM video`})
	return c
}

func (c *conference) apply(command state.Command) {
	c.t.Helper()
	_, err := c.db.Propose(c.t.Context(), command)
	assert.NoError(c.t, err)
}

func (c *conference) event(room string) talks.Event {
	c.t.Helper()
	e, err := c.store.Event(c.t.Context(), channelOf(room))
	assert.NoError(c.t, err)
	return e
}

// read parses rows of the form "room,hour,title,speakers", which are separated by "|".
func (c *conference) read(rows string) []fileRoom {
	c.t.Helper()
	file := "Room,Start,Title,Speakers,Date\n"
	for row := range strings.SplitSeq(rows, "|") {
		cells := append(strings.Split(row, ","), "", "")
		file += fmt.Sprintf("%s,%s:00,%s,%s,%s\n", cells[0], cells[1], cells[2], cells[3], cmp.Or(cells[4], "2030-05-17"))
	}
	return c.readFile(file)
}

func (c *conference) readFile(file string) []fileRoom {
	c.t.Helper()
	imported, err := parse([]byte(file), defaults{zone: time.UTC})
	assert.NoError(c.t, err)
	var rooms []fileRoom
	for _, room := range imported.Rooms {
		rooms = append(rooms, fileRoom{Name: room.Name, Stream: room.Name, Talks: room.Talks, Breaks: imported.Breaks})
	}
	for i := range rooms {
		rooms[i].removeUnclearSuffixes()
	}
	return rooms
}

// importRooms imports the rooms whose names are in only, or all if it is empty. Each choice answers a
// question, with an option's "room title" or with "none". Other questions fail the test.
func (c *conference) importRooms(rows, only string, choices ...string) {
	c.t.Helper()
	rooms := c.read(rows)
	for i := range rooms {
		if only != "" && !strings.Contains(only, rooms[i].Name) {
			rooms[i].Skip, rooms[i].Stream = true, ""
		}
	}
	e := c.event(rooms[0].Name)
	preview, _ := mergeFile(e, mergeRequest{Rooms: rooms}, conferenceRooms)
	if len(preview.Questions) != len(choices) || preview.hasOpenQuestions() != (len(choices) > 0) {
		c.t.Fatalf("got the questions %+v, want %d", preview.Questions, len(choices))
	}
	var answers []refusalAnswer
	for i, q := range preview.Questions {
		answer := refusalAnswer{Refusal: q.Refusal.Key}
		if choices[i] != "none" {
			answer.Talk = "not offered"
		}
		for _, o := range q.Options {
			if o.Room+" "+o.Title == choices[i] {
				answer.Talk = o.Talk
			}
		}
		answers = append(answers, answer)
	}
	merged, change := mergeFile(e, mergeRequest{Rooms: rooms, Answers: answers}, conferenceRooms)
	if merged.hasOpenQuestions() {
		c.t.Fatalf("%q does not answer %+v", choices, merged.Questions)
	}
	assert.NoError(c.t, saveChange(c.t.Context(), c.store, e, change))
}

func (c *conference) tryEdit(room string, edit func([]talks.Talk) []talks.Talk) error {
	e := c.event(room)
	p := programOf(e, room)
	var edited []fileTalk
	for _, t := range edit(slices.Clone(p.Talks)) {
		edited = append(edited, fileTalk{Talk: t})
	}
	return c.put(room, edited)
}

// put saves a program as putTalks does.
func (c *conference) put(room string, all []fileTalk) error {
	e := c.event(room)
	assert.NoError(c.t, normalize(all))
	stream := talks.Room{ID: conferenceRooms[room], UUID: room, Revision: programOf(e, room).Revision}
	return saveChange(c.t.Context(), c.store, e, importedEditOf(e, stream, all))
}

func (c *conference) edit(room string, edit func([]talks.Talk) []talks.Talk) {
	c.t.Helper()
	assert.NoError(c.t, c.tryEdit(room, edit))
}

// mark sets DoNotRecord on the talk at the given position.
func (c *conference) mark(room string, i int, doNotRecord bool) {
	c.t.Helper()
	c.edit(room, func(all []talks.Talk) []talks.Talk {
		all[i].DoNotRecord = doNotRecord
		return all
	})
}

func (c *conference) add(room, title, speakers string) {
	c.t.Helper()
	start := time.Date(2030, 5, 17, 18, 0, 0, 0, time.UTC)
	c.edit(room, func(all []talks.Talk) []talks.Talk {
		return append(all, talks.Talk{Title: title, Speakers: speakers, Start: start, End: start})
	})
}

func withoutFirst(all []talks.Talk) []talks.Talk { return all[1:] }

// expect checks the talks that would not be published. Those in doubt end with "?".
func (c *conference) expect(want ...string) {
	c.t.Helper()
	var got []string
	for _, room := range append(c.event("A").Rooms, c.event("Z").Rooms...) {
		doubts, err := c.store.OpenDoubts(c.t.Context(), room.ID)
		assert.NoError(c.t, err)
		for _, talk := range room.Talks {
			if talk.DoNotRecord {
				got = append(got, room.UUID+" "+talk.Title)
			}
			if slices.ContainsFunc(doubts, func(d talks.OpenDoubt) bool { return d.Talk == talk.ID }) {
				got = append(got, room.UUID+" "+talk.Title+"?")
			}
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("withheld talks: %q, want %q", got, want)
	}
}

const (
	firstProgram = "A,10,Incident review,Ann Müller|A,11,Tides,Bob|B,10,Knots,Cleo"
	movedProgram = "A,11,Tides,Bob|B,10,Knots,Cleo|B,14,Incident review,Ann Müller"
	shortProgram = "A,11,Tides,Bob|B,10,Knots,Cleo"
)

// TestRefusalFollowsItsTalk starts each case with firstProgram, whose first talk is refused.
//
//shoal:test norace
func TestRefusalFollowsItsTalk(t *testing.T) {
	for name, run := range map[string]func(*conference){
		"same file": func(c *conference) {
			c.importRooms(firstProgram, "")
			c.expect("A Incident review")
		},
		"other room, day and spelling": func(c *conference) {
			c.importRooms(shortProgram+"|C,9,INCIDENT REVIEW!,A. Mueller,2030-05-18", "")
			c.expect("C INCIDENT REVIEW!")
		},
		"swapped": func(c *conference) {
			c.importRooms("A,10,Knots,Cleo|A,11,Tides,Bob|B,10,Incident review,Ann Müller", "")
			c.expect("B Incident review")
		},
		"title as in a calendar": func(c *conference) {
			c.importRooms(shortProgram+"|B,14,Incident review - Ann Müller", "")
			c.expect("B Incident review - Ann Müller")
		},
		"new title and speaker": func(c *conference) {
			c.importRooms(shortProgram+"|A,15,Maps,Dan|B,14,What went wrong,The operators", "", "B What went wrong")
			c.expect("B What went wrong")
			c.importRooms(shortProgram+"|A,15,Maps,Dan|C,14,What went wrong,The operators", "")
			c.expect("C What went wrong")
		},
		"dropped, and back later": func(c *conference) {
			c.importRooms(shortProgram, "", "none")
			c.importRooms(shortProgram+"|B,12,Maps,Dan", "")
			c.expect()
			c.importRooms(movedProgram, "")
			c.expect("B Incident review")
		},
		"dropped, and back under another title": func(c *conference) {
			c.importRooms(shortProgram, "", "none")
			c.importRooms(shortProgram+"|B,14,What went wrong,Ann Muller", "", "B What went wrong")
			c.expect("B What went wrong")
		},
		"old room first": func(c *conference) {
			c.importRooms(movedProgram, "A")
			c.importRooms(movedProgram, "B")
			c.expect("B Incident review")
		},
		"new room first": func(c *conference) {
			c.importRooms(movedProgram, "B")
			c.expect("A Incident review", "B Incident review")
			c.importRooms(movedProgram, "A")
			c.expect("B Incident review")
		},
		"renamed, and old room first": func(c *conference) {
			const file = shortProgram + "|B,14,What went wrong,The operators"
			c.importRooms(file, "A", "B What went wrong")
			c.importRooms(file, "B")
			c.expect("B What went wrong")
		},
		"renamed in a file for one room": func(c *conference) {
			c.importRooms("B,14,What went wrong,Ann Müller", "", "B What went wrong")
			c.expect("A Incident review", "B What went wrong")
		},
		"room deleted": func(c *conference) {
			c.apply(catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE uuid = 'A'`})
			c.importRooms("C,10,Incident review,Ann Müller", "")
			c.expect("C Incident review")
		},
		"given twice": func(c *conference) {
			const file = firstProgram + "|B,14,Incident review,Ann Müller"
			c.importRooms(file, "", "none")
			c.importRooms(file, "")
			c.expect("A Incident review")
			c.importRooms(shortProgram+"|A,14,Incident review,Ann Müller|B,11,Incident review,Ann Müller", "", "B Incident review")
			c.expect("B Incident review")
		},
		"same title, other speaker": func(c *conference) {
			c.importRooms(firstProgram+"|B,14,Incident review,Dan", "")
			c.importRooms(shortProgram+"|A,10,Incident review,Dan|B,14,Incident review,Ann Müller", "")
			c.expect("B Incident review")
		},
		"deleted and typed again": func(c *conference) {
			c.edit("A", withoutFirst)
			c.add("B", "Incidents reviewed", "")
			c.add("B", "Maps", "Dan")
			c.expect("B Incidents reviewed?")
			c.mark("B", 1, true)
			c.expect("B Incidents reviewed")
		},
		"typed again, and then deleted": func(c *conference) {
			c.add("B", "What went wrong", "Ann Müller")
			c.expect("A Incident review")
			c.edit("A", withoutFirst)
			c.expect("B What went wrong?")
			change := eventChange{allowed: map[roomTalk]bool{{room: "B", talk: programOf(c.event("B"), "B").Talks[1].ID}: true}}
			assert.NoError(c.t, saveChange(c.t.Context(), c.store, c.event("B"), change))
			c.add("C", "Maps", "Dan")
			c.expect()
		},
		"a script swaps the talks of two IDs, twice": func(c *conference) {
			for range 2 {
				c.edit("A", func(all []talks.Talk) []talks.Talk {
					all[0].Title, all[0].Speakers, all[0].DoNotRecord = "Tides", "Bob", false
					all[1].Title, all[1].Speakers = "Incident review", "Ann Müller"
					return all
				})
				c.expect("A Tides?", "A Incident review?")
			}
		},
		"lifted": func(c *conference) {
			c.importRooms(movedProgram, "")
			c.mark("B", 1, false)
			c.importRooms(firstProgram, "")
			c.add("C", "Incident review", "Ann Müller")
			c.expect()
		},
		"other owner, and next year": func(c *conference) {
			c.importRooms("Z,10,Incident review,Ann Müller", "")
			c.importRooms("C,10,Incident review,Ann Müller,2031-05-17", "")
			c.expect("A Incident review")
		},
		"running talk": func(c *conference) {
			talk := programOf(c.event("A"), "A").Talks[0]
			assert.NoError(c.t, c.store.Start(c.t.Context(), &catalog.Video{ID: 1, UUID: "A"}, talk, talks.Position{}))
			c.importRooms(movedProgram, "")
			c.expect("A Incident review", "B Incident review")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConference(t, true)
			c.importRooms(firstProgram, "")
			c.mark("A", 0, true)
			run(c)
		})
	}
}

func TestMarkingTellsTalksApart(t *testing.T) {
	c := newConference(t, true)
	c.importRooms("A,10,Workshop,Ann|B,14,Workshop,Ann|B,15,Tides,Ann", "")
	c.mark("A", 0, true)
	c.expect("A Workshop")
	c.edit("A", withoutFirst)
	c.expect()
}

func TestRefusalsDuringUpgrade(t *testing.T) {
	c := newConference(t, false)
	c.importRooms(firstProgram, "")
	c.mark("A", 0, true)
	retype := func(all []talks.Talk) []talks.Talk {
		all[0].Title, all[0].Speakers = "Incident review", ""
		return all
	}
	for _, err := range []error{c.tryEdit("A", withoutFirst), c.tryEdit("B", retype)} {
		if !errors.Is(err, state.ErrNotYet) {
			t.Errorf("got %v, want ErrNotYet", err)
		}
	}
	c.importRooms(movedProgram, "")
	c.expect("A Incident review", "B Incident review")
	c.mark("A", 0, false)
	c.expect("B Incident review")
}

func TestMergeKeepsBreaks(t *testing.T) {
	c := newConference(t, true)
	const file = "A,10,Tides,Bob|A,12,Lunch|A,15,Coffee|A,17,Tea"
	c.importRooms(file, "")
	before := programOf(c.event("A"), "A").Talks
	c.mark("A", 2, false) // it is a talk
	c.importRooms(file, "")
	c.expect("A Lunch", "A Tea")
	c.importRooms("A,10,Tides,Bob|A,12,Food trucks|A,15,Coffee|A,17,Maps,Dan", "")
	c.expect("A Food trucks")
	if after := programOf(c.event("A"), "A").Talks; len(after) != 4 || after[0].ID != before[0].ID || after[1].ID != before[1].ID {
		t.Errorf("%+v does not keep the IDs of %+v", after, before)
	}
}

func TestBreakChoicesClearNoRefusal(t *testing.T) {
	c := newConference(t, true)
	const file = "A,10,Tides,Bob|A,11,Maps,Dan|A,12,Lunch"
	c.importRooms(file, "")
	c.mark("A", 0, true)
	rooms := c.read(file)
	for i, talk := range rooms[0].Talks {
		rooms[0].BreakChoices = append(rooms[0].BreakChoices, breakChoice{Talk: talk.ID, IsBreak: i == 1})
	}
	_, change := mergeFile(c.event("A"), mergeRequest{Rooms: rooms}, conferenceRooms)
	assert.NoError(t, saveChange(t.Context(), c.store, c.event("A"), change))
	c.expect("A Tides", "A Maps")
}

// TestMarksOfEarlierRelease starts each case with a refusal that is only in its room's program.
func TestMarksOfEarlierRelease(t *testing.T) {
	deleteRoom := catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE uuid = 'A'`}
	for name, run := range map[string]func(*conference){
		"moved by an import": func(c *conference) {
			c.importRooms(movedProgram, "")
			c.expect("B Incident review")
		},
		"old room first": func(c *conference) {
			c.importRooms(movedProgram, "A")
			c.importRooms(movedProgram, "B")
			c.expect("B Incident review")
		},
		"room deleted": func(c *conference) {
			c.apply(deleteRoom)
			c.importRooms("C,10,Incident review,Ann Müller", "")
			c.expect("C Incident review")
		},
		"room deleted, and talk typed again": func(c *conference) {
			c.apply(deleteRoom)
			c.add("B", "Incidents reviewed", "")
			c.add("B", "Lunch", "")
			c.expect("B Incidents reviewed?")
		},
		"room deleted, and refusal lifted": func(c *conference) {
			c.apply(deleteRoom)
			c.importRooms("C,10,Incident review,Ann Müller", "")
			c.mark("C", 0, false)
			c.importRooms("B,10,Incident review,Ann Müller", "")
			c.expect()
		},
		"room moved to another channel": func(c *conference) {
			c.apply(catalogtest.SQLCommand{SQL: `UPDATE video SET channel_id = 2 WHERE uuid = 'A'`})
			c.importRooms("C,10,Incident review,Ann Müller", "")
			c.expect("C Incident review", "A Incident review", "A Lunch")
		},
		"owner deleted": func(c *conference) {
			c.apply(catalogtest.SQLCommand{SQL: `DELETE FROM user WHERE id = 1`})
			c.expect()
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConference(t, true)
			for _, room := range c.read(firstProgram + "|A,12,Lunch") {
				room.Talks[0].DoNotRecord = room.Name == "A"
				assert.NoError(t, c.store.Save(t.Context(), conferenceRooms[room.Name], 0, plainTalks(room.Talks)))
			}
			run(c)
		})
	}
}
