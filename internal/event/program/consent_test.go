package program

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

// consentsOf has a character for each entry of a file: + is published, - refused, ? in doubt, and b a break.
func consentsOf(t *testing.T, file string, q importQuery) (result string) {
	t.Helper()
	p := readAsStudio(t, file, q)
	for _, room := range p.Rooms {
		for _, talk := range room.Talks {
			switch {
			case slices.Contains(p.Breaks, talk.ID):
				result += "b"
			case talk.DoNotRecord:
				result += "-"
			case talk.Consent == consentUnclear:
				result += "?"
			default:
				result += "+"
			}
		}
	}
	if isAsked := strings.Contains(questionsOf(p), askConsent); isAsked != strings.Contains(result, "?") {
		t.Errorf("%q gives %s, and the questions %q", file, result, questionsOf(p))
	}
	return result
}

// withColumn returns a list with a further column, whose cells are separated by "|".
func withColumn(heading, cells string) string {
	rows := [][]string{{"Start", "Title", "Speaker", heading}}
	for i, text := range strings.Split(cells, "|") {
		rows = append(rows, []string{fmt.Sprintf("%d:00", 7+i), fmt.Sprint("Tides ", i), "Ann", text})
	}
	var file strings.Builder
	csv.NewWriter(&file).WriteAll(rows)
	return file.String()
}

func TestConsentColumns(t *testing.T) {
	for _, tt := range []struct{ heading, cells, want string }{
		{"Recording", "yes|Yes.|✔️|no|declined|pending|not yet||-", "+++-?????"},
		{"Recording", "yes?|yes, without slides|✓ pending|-1|no?|https://example.org/form|❌", "???????"},
		{"Recording", "x||x", "+?+"},
		{"Recording", "✓|x", "+?"},
		{"Recording (yes/no)", "yes|no|", "+-?"},
		{"Recording (opt-out)", "yes||no", "-++"},
		{"Recording (declined)", "yes||no", "?++"},
		{"Recording (tick to object)", "x|", "??"},
		{"Do not record", "x|yes||no|-|ask again", "--+++?"},
		{"OK to record?", "Yes|No|", "+??"},
		{"Video consent", "yes|no", "+?"},
		{"Aufnahme", "ja|nein", "+?"},
		{"Keine Aufnahme", "x||nein", "?++"},
		{"Aufnahmeverbot", "ja|nein", "??"},
		{"Objects to being filmed", "yes|no", "??"},
		{"Recording notes", "ask first|", "?+"},
		{"Livestream", "yes|no", "+?"},
		{"Felvétel", "igen|nem|", "???"},
		{"Form B", "signed|declined", "??"},
		{"", "yes|no", "??"},
		{"Notes", "Do not record!|video tbc|🚫📹|Needs a video adapter|Arrives late|", "???+++"},
		{"Video link", "https://example.org/recording|https://example.org/2|", "+++"},
		{"Projector needed", "yes|no", "++"},
		{"Private", "False|True", "+?"},
		{"Stream", "Technical|Community", "++"},
		{"Floor", "1|1|2", "+++"},
		{"Track", "Video|Web", "++"},
	} {
		if got := consentsOf(t, withColumn(tt.heading, tt.cells), importQuery{}); got != tt.want {
			t.Errorf("%s: %s gives %s, want %s", tt.heading, tt.cells, got, tt.want)
		}
	}
	for columns, want := range map[string]string{"4:record": "+-", "4:do_not_record": "-+", "4:ignored": "++"} {
		if got := consentsOf(t, withColumn("Felvétel", "yes|no"), importQuery{Columns: columns}); got != want {
			t.Errorf("%s gives %s, want %s", columns, got, want)
		}
	}
}

func TestConsentRemarks(t *testing.T) {
	long := strings.Repeat("The tide comes in. ", 500)
	for _, tt := range []struct{ title, abstract, want string }{
		{"Cheap radios [not recorded]", "", "?"},
		{"Cheap radios (recording embargoed)", "", "?"},
		{"Cheap radios - recording tbc", "", "?"},
		{"How to solder: no video please", "", "?"},
		{"NO RECORDING: Cheap radios", "", "?"},
		{"Recording prohibited: Cheap radios", "", "?"},
		{"Recording not wanted", "", "?"},
		{"Funkgeräte (keine Aufzeichnung)", "", "?"},
		{"Evening concert", "The band asks for no recording.", "?"},
		{"Evening concert", "The band would rather skip the recording.", "?"},
		{"Evening concert", "She doesn't want to be on video.", "?"},
		{"Concert", "Cette séance ne sera pas enregistrée.", "?"},
		{"Concert", long + "Please do not film.", "?"},
		{"Field recording", "This session will not be recorded.", "?"},
		{"Field recording", "Good recordings need a quiet place.", "+"},
		{"Recording without a studio", "", "+"},
		{"How not to record a podcast", "", "+"},
		{"Podcasts: recording and mixing", "", "+"},
		{"Podcasts", "Learn about recording and editing.", "+"},
		{"DNS", "We publish a record, and stream the logs. See https://example.org/recording", "+"},
	} {
		for format, file := range map[string]string{
			"CSV": fmt.Sprintf("Start,Title,Abstract\n9:00,%q,%q", tt.title, tt.abstract),
			"iCalendar": "BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20300517T180000Z\nDURATION:PT1H\nSUMMARY:" + tt.title +
				"\nDESCRIPTION:" + tt.abstract + "\nEND:VEVENT\nEND:VCALENDAR\n",
			"XML": scheduleWith("<title>" + tt.title + "</title><abstract>Music.</abstract><description>" + tt.abstract +
				"</description><recording><license/><optout>false</optout></recording>"),
		} {
			if got := consentsOf(t, file, importQuery{}); got != tt.want {
				t.Errorf("%s: %q, %.60q gives %s, want %s", format, tt.title, tt.abstract, got, tt.want)
			}
		}
	}
}

func scheduleWith(elements string) string {
	return `<schedule><day date="2030-05-17"><room name="A"><event><start>9:00</start><duration>1:00</duration>` + elements +
		`</event></room></day></schedule>`
}

func TestConsentInLayouts(t *testing.T) {
	const event = "BEGIN:VEVENT\nDTSTART:20300517T180000Z\nDURATION:PT1H\nSUMMARY:Tides\n"
	for file, want := range map[string]string{
		"Time,Hall 1,Hall 2\n9:00,Tides (no video),Maps":                                     "?+",
		"Time,Hall 1,Hall 2 (not recorded)\n9:00,Tides,Maps":                                 "+?",
		"Time,Hall 1,Hall 2,OK to record?\n9:00,Tides,Maps,yes\n10:00,Knots,Clay,no":         "+?+?",
		"Time,Hall 1,Hall 2,Recording\n9:00,Tides,Maps,no":                                   "?-",
		"Time,Hall 1,Hall 1 recording,Hall 2,Hall 2 recording\n9:00,Tides,pending,Maps,yes":  "?+",
		"Time,Title\n9:00,Tides*\n10:00,Maps\n* will not be recorded":                        "??",
		"The second talk is not recorded\nTime,Title\n9:00,Tides\n10:00,Maps":                "??",
		"Time,Title,Speaker,Recording\n9:00,Tides,Ann,yes\n9:00,Tides,Bob,pending":           "?",
		"Time,Title,Speaker,Recording,Notes\n9:00,Tides,Ann,yes,Now wants no video":          "?",
		"Time,Title,Speaker,Recording\n9:00,Coffee,Ann,no\n10:00,Tea,Bob,declined":           "-?",
		"Time,Title,Speaker,Recording\n9:00,Lunch,Catering,\n10:00,Tea,,n/a":                 "bb",
		scheduleWith("<title>Tides</title><recording><optout>pending</optout></recording>"):  "?",
		scheduleWith("<title>Tides</title><do_not_record>true</do_not_record>"):              "?",
		scheduleWith("<title>Tides</title><video_url>https://example.org/a</video_url>"):     "+",
		"BEGIN:VCALENDAR\n" + event + "COMMENT:No cameras\nEND:VEVENT\nEND:VCALENDAR":        "?",
		"BEGIN:VCALENDAR\n" + event + "X-RECORDING:declined\nEND:VEVENT\nEND:VCALENDAR":      "?",
		"BEGIN:VCALENDAR\nX-WR-CALDESC:No recording\n" + event + "END:VEVENT\nEND:VCALENDAR": "?",
	} {
		if got := consentsOf(t, file, importQuery{}); got != want {
			t.Errorf("%q gives %s, want %s", file, got, want)
		}
	}
}

// sheet returns the rooms of rows that have the form "room,hour,title,speakers,consent".
func (c *conference) sheet(rows string) []fileRoom {
	c.t.Helper()
	file := "Room,Start,Title,Speakers,Recording,Date\n"
	for row := range strings.SplitSeq(rows, "|") {
		cells := strings.SplitN(row, ",", 3)
		file += fmt.Sprintf("%s,%s:00,%s,2030-05-17\n", cells[0], cells[1], cells[2])
	}
	return c.readFile(file)
}

func (c *conference) merge(request mergeRequest) (mergedProgram, error) {
	e := c.event("A")
	merged, change := mergeFile(e, request, conferenceRooms)
	return merged, saveChange(c.t.Context(), c.store, e, change)
}

func (c *conference) importSheet(rows string) {
	c.t.Helper()
	_, err := c.merge(mergeRequest{Rooms: c.sheet(rows)})
	assert.NoError(c.t, err)
}

func (c *conference) allow(room string, i int) {
	c.t.Helper()
	e, stream := c.event(room), &catalog.Video{ID: conferenceRooms[room], UUID: room}
	assert.NoError(c.t, allowTalks(c.t.Context(), c.store, e, stream, []string{programOf(e, room).Talks[i].ID}))
}

const unclearSheet = "A,10,Tides,Bob,pending|A,11,Maps,Dan,yes|B,10,Knots,Cleo,"

// TestUnclearConsentFollowsItsTalk starts each case with unclearSheet.
func TestUnclearConsentFollowsItsTalk(t *testing.T) {
	for name, run := range map[string]func(*conference){
		"answers survive the same file": func(c *conference) {
			c.allow("A", 0)
			c.mark("B", 0, true)
			c.importSheet(unclearSheet)
			c.expect("B Knots")
			assert.NoError(c.t, c.put("B", c.sheet(unclearSheet)[1].Talks))
			c.expect("B Knots")
			c.mark("B", 0, false)
			c.importSheet(unclearSheet)
			c.expect()
		},
		"answers in the import": func(c *conference) {
			rooms := c.sheet(strings.Replace(unclearSheet, "pending", "later", 1))
			answers := []consentAnswer{{Talk: rooms[0].Talks[0].ID}, {Talk: rooms[1].Talks[0].ID, Refused: true}}
			merged, err := c.merge(mergeRequest{Rooms: rooms, ConsentAnswers: answers})
			assert.NoError(c.t, err)
			if len(merged.Doubts) > 0 {
				c.t.Errorf("doubts remain: %+v", merged.Doubts)
			}
			c.expect("B Knots")
		},
		"allowed, moved, and then declined": func(c *conference) {
			c.allow("A", 0)
			c.importSheet("A,11,Maps,Dan,yes|C,10,Tides,Bob,pending")
			c.expect("B Knots?")
			c.importSheet("C,10,Tides,Bob,declined")
			c.expect("B Knots?", "C Tides?")
		},
		"a yes and a no arrive": func(c *conference) {
			c.importSheet("A,10,Tides,Bob,yes|B,10,Knots,Cleo,no")
			c.expect("B Knots")
		},
		"a file without the column moves a talk": func(c *conference) {
			c.importRooms("A,11,Maps,Dan|B,10,Knots,Cleo|C,10,Tides,Bob", "")
			c.expect("B Knots?", "C Tides?")
		},
		"renamed, removed and typed again": func(c *conference) {
			c.edit("B", func(all []talks.Talk) []talks.Talk {
				all[0].Title = "Ropes"
				return all
			})
			c.edit("A", withoutFirst)
			c.add("C", "Tides", "")
			c.expect("B Ropes?", "C Tides?")
		},
		"also like a refusal": func(c *conference) {
			c.mark("A", 1, true)
			assert.NoError(c.t, c.put("C", c.sheet("C,10,Maps again,Dan,pending")[0].Talks))
			c.allow("C", 0)
			c.expect("A Tides?", "A Maps", "B Knots?", "C Maps again?")
			c.allow("C", 0)
			c.expect("A Tides?", "A Maps", "B Knots?")
		},
		"a client drops the new fields": func(c *conference) {
			talk := readAsStudio(c.t, withColumn("Recording", "declined"), importQuery{}).Rooms[0].Talks[0].Talk
			talk.Title = "Clay"
			assert.NoError(c.t, c.put("C", []fileTalk{{Talk: talk}}))
			room := fileRoom{Stream: "B", Talks: []fileTalk{{Talk: talk}}}
			room.removeUnclearSuffixes()
			_, err := c.merge(mergeRequest{Rooms: []fileRoom{room}})
			assert.NoError(c.t, err)
			c.expect("A Tides?", "B Clay?", "C Clay?")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newConference(t, true)
			c.importSheet(unclearSheet)
			c.expect("A Tides?", "B Knots?")
			run(c)
		})
	}
}

func TestUnclearConsentDuringUpgrade(t *testing.T) {
	c := newConference(t, false)
	merged, err := c.merge(mergeRequest{Rooms: c.sheet(unclearSheet)})
	if !errors.Is(err, state.ErrNotYet) || len(c.event("A").Rooms) > 0 {
		t.Fatalf("got %v and the rooms %+v, want ErrNotYet and none", err, c.event("A").Rooms)
	}
	answers := []consentAnswer{{Talk: merged.Doubts[0].Talk, Refused: true}, {Talk: merged.Doubts[1].Talk}}
	_, err = c.merge(mergeRequest{Rooms: c.sheet(unclearSheet), ConsentAnswers: answers})
	assert.NoError(t, err)
	c.expect("A Tides")
}

func TestRefusalReplacesBreak(t *testing.T) {
	for consent, want := range map[string]string{"no": "A Coffee", "declined": "A Coffee?"} {
		c := newConference(t, true)
		c.importSheet("A,10,Tides,Bob,yes|A,11,Coffee,Ann,")
		c.importSheet("A,10,Tides,Bob,yes|A,11,Coffee,Ann," + consent)
		c.expect(want)
		if all := programOf(c.event("A"), "A").Talks; len(all) != 2 || all[1].IsBreak() {
			t.Errorf("%s: got %+v, want no break", consent, all)
		}
	}
}
