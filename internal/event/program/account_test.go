package program

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// readAsStudio imports a file as the studio does, on 17 May 2030 and on a board without a clock.
func readAsStudio(t *testing.T, file string, q importQuery) importedProgram {
	t.Helper()
	q.TimeZone, q.Date, q.Partial = "UTC", "2030-05-17", true
	d, err := q.defaults(time.Unix(0, 0))
	assert.NoError(t, err)
	p, err := parse([]byte(file), d)
	assert.NoError(t, err)
	checkAccount(t, p)
	return p
}

// checkAccount checks that rows, talks and questions refer to each other, and that no break that was
// only guessed covers the time of a talk.
func checkAccount(t *testing.T, p importedProgram) {
	t.Helper()
	rows, listed := map[string]bool{}, map[string]bool{}
	for _, row := range p.Rows {
		if rows[row.ID] {
			t.Errorf("row %s is listed twice", row.ID)
		}
		rows[row.ID] = true
		if isEntry := row.Kind == talkRow || row.Kind == breakRow; isEntry != (len(row.Talks) > 0) {
			t.Errorf("row %+v contradicts its talks", row)
		}
		if row.Kind == leftOutRow && row.Reason == "" {
			t.Errorf("row %+v was left out without a reason", row)
		}
		for _, id := range row.Talks {
			listed[id] = true
		}
	}
	for _, q := range p.Questions {
		if slices.ContainsFunc(q.Rows, func(id string) bool { return !rows[id] }) {
			t.Errorf("question %+v names an unknown row", q)
		}
	}
	for _, room := range p.Rooms {
		for _, entry := range room.Talks {
			if !listed[entry.ID] {
				t.Errorf("%q belongs to no row", entry.Title)
			}
			if !slices.Contains(p.Breaks, entry.ID) || entry.End.Equal(entry.Start) {
				continue
			}
			for _, talk := range room.Talks {
				if !talk.DoNotRecord && talk.Start.Before(entry.End) && talk.End.After(entry.Start) {
					t.Errorf("the break %+v covers %+v", entry, talk)
				}
			}
		}
	}
}

func questionsOf(p importedProgram) string {
	var all []string
	for _, q := range p.Questions {
		about := strings.Join(q.Rows, " ")
		if len(q.Columns) > 0 {
			about = fmt.Sprint(q.Columns)
		}
		all = append(all, q.Code+" "+about)
	}
	return strings.Join(all, "; ")
}

type reviewCase struct {
	file            string
	query           importQuery
	want, questions string
}

func checkReviews(t *testing.T, cases []reviewCase) {
	t.Helper()
	for _, tt := range cases {
		p := readAsStudio(t, tt.file, tt.query)
		if got, _ := outlineOf(p); got != tt.want || questionsOf(p) != tt.questions {
			t.Errorf("%q, %+v:\ngot  %s {%s}\nwant %s {%s}", tt.file, tt.query, got, questionsOf(p), tt.want, tt.questions)
		}
	}
}

// TestFieldSamples reads files that are modelled on real programs.
func TestFieldSamples(t *testing.T) {
	field := func(name string) string { return sample(t, "field/"+name+".csv") }
	checkReviews(t, []reviewCase{
		{
			file: field("break-names"),
			want: ": 17 09:00-10:00 Opening, 17 10:00-10:30 [Refreshment break], 17 10:30-11:30 Mesh networks, " +
				"17 11:30-11:45 [Health break], 17 11:45-14:30 Cheap radios, " +
				"17 14:30-15:00 [Beverage break], 17 15:00-15:30 [Pause santé]",
			questions: "unsure_break 5 7 8",
		},
		{
			file: field("types"),
			want: ": 17 09:00-10:00 Mesh networks (Speaker 1), 17 10:00-10:30 [Break], 17 10:30-12:00 Short talks, " +
				"17 12:00-13:00 [Lunch], 17 13:00-13:30 Closing",
		},
		{file: field("day-after-date"), want: ": 17 09:00-09:30 Opening, 18 09:00-09:30 Cheap radios"},
		{
			file: field("two-days"),
			want: ": 17 09:00-09:00 Opening, 17 09:00-10:00 Cheap radios, 17 10:00-10:00 Mesh networks, " +
				"17 10:00-10:30 Closing, 17 16:00-16:30 Soldering",
			questions: "times_restart 5; no_length 2 3",
		},
		{
			file:  field("two-days"),
			query: importQuery{NewDays: "5"},
			want: ": 17 09:00-10:00 Opening, 17 10:00-10:30 Mesh networks, 17 16:00-16:30 Soldering, " +
				"18 09:00-10:00 Cheap radios, 18 10:00-10:30 Closing",
			questions: "times_restart 5",
		},
		{
			file: field("speaker-columns"),
			want: "Hall: 17 09:00-10:00 Mesh networks (Speaker 1), 17 10:00-10:30 Soldering (Speaker 3); " +
				"Annex: 17 09:00-10:00 Cheap radios (Speaker 2), 17 10:00-10:30 Antennas (Speaker 4)",
		},
		{
			file: field("row-per-speaker"),
			want: "Hall: 17 09:00-10:00 Mesh networks (Speaker 1, Speaker 2), 17 10:00-10:30 Cheap radios (Speaker 3)",
		},
		{file: field("markup"), want: ": 17 09:00-09:30 Keynote: A beginner's mesh (Speaker 1, Speaker 2)"},
		{file: field("stray-colon"), want: ": 17 09:00-09:30 Opening, 17 13:30-14:00 Mesh networks"},
	})
}

func TestBreaksKeepToTheirTime(t *testing.T) {
	event := func(title, clock, length string) string {
		return "SUMMARY:" + title + "\nDTSTART:20300517T" + clock + "00Z\nDURATION:PT" + length
	}
	const untilHalfPast = ": 17 10:00-10:30 [Tea], 17 12:00-12:30 A"
	checkReviews(t, []reviewCase{
		{file: "Time,Title,Notes\n10:00,Tea,\n10:30,,Short talks\n12:00,A,", want: untilHalfPast},
		{file: "Time,Title\n10:00,Tea\n10:30,B\n12:00,A", query: importQuery{Rows: "3:left_out"}, want: untilHalfPast},
		{file: "Time,End,Title\n10:00,,Tea\n10:30,9:75,B\n12:00,,A", want: untilHalfPast, questions: "unreadable 3"},
		{file: "Time,Title\n10:00,Tea\n10:30,B, C\n12:00,A", want: untilHalfPast, questions: "unreadable 3"},
		{file: "Time,Hall\n10:00,Tea\n10:30,\n12:00,A", want: "Hall" + untilHalfPast},
		{
			file: "Time,Hall,Annex\n10:00,Tea,B\n10:30,,C\n12:00,A,",
			want: "Hall" + untilHalfPast + "; Annex: 17 10:00-10:30 B, 17 10:30-11:00 C",
		},
		{file: "Time,Title\n10:00,A\n10:00,Tea\n11:00,B", want: ": 17 10:00-10:00 [Tea], 17 10:00-11:00 A, 17 11:00-11:30 B"},
		{file: "Time,Title\n9:00-12:00,A\n10:00,Tea", want: ": 17 09:00-12:00 A, 17 10:00-10:00 [Tea]"},
		{
			file: "Time,Room,Title\n8:00-17:00,Foyer,Registration\n9:00,Hall,A",
			want: "Hall: 17 08:00-09:00 [Registration], 17 09:00-09:30 A",
		},
		{
			file: "Time,Room,Title\n8:00-17:00,All,Registration\n9:00-10:00,Hall,A\n12:00-13:00,All,Lunch",
			want: "Hall: 17 08:00-09:00 [Registration], 17 09:00-10:00 A, 17 12:00-13:00 [Lunch]",
		},
		{file: icsFile(event("Tea", "1000", "2H"), event("", "1030", "1H"), event("A", "1200", "30M")), want: untilHalfPast},
		{file: icsFile(event("A", "1100", "75M"), event("Lunch", "1200", "1H")), want: ": 17 11:00-12:15 A, 17 12:15-13:00 [Lunch]"},
		// The file's own refusal is never shortened.
		{file: "Time,Title,Do not record\n12:00-14:00,Lunch,x\n13:00,A,", want: ": 17 12:00-14:00 Lunch, 17 13:00-13:30 A"},
	})
}

func TestNumbersBesideDates(t *testing.T) {
	for label := range strings.SplitSeq("May 18 (Day 2)|18 May - day 2|Day 2 - May 18|May 18, 2030 (Day 2)|18.5. (Tag 2)|18 mai (J2)|"+
		"18 May, 2nd day|2. Tag: 18. Mai|May 18 (Day 2 of 3)|May 18, track 1|Día 18 de mayo|Dia 18/05/2030|Saturday 18/5 Day 02", "|") {
		p := readAsStudio(t, "Time;Title\n"+label+";\n9:00;A", importQuery{})
		if got := p.Rooms[0].Talks[0].Start.Format(time.DateOnly); got != "2030-05-18" {
			t.Errorf("%q: got %s", label, got)
		}
	}
}

func TestStrayColons(t *testing.T) {
	for _, clock := range []string{"9:00:", "9::00", "9;00", "9: 00", "9:00:AM", "9: AM", "9:00: AM - 9:30: AM", "May 17 9:00: AM"} {
		checkReviews(t, []reviewCase{{file: "Time,Title\n" + clock + ",A", want: ": 17 09:00-09:30 A"}})
	}
}

func TestColumnsOfRooms(t *testing.T) {
	const want = "Hall: 17 09:00-09:30 A (C); Hall 2: 17 09:00-09:30 B (D)"
	checkReviews(t, []reviewCase{
		{file: "Time,Hall,Hall 2,Hall 2 speakers,Hall speakers\n9:00,A,B,D,C", want: want},
		{file: "Time,Hall,Hall 2,Speakers (Hall),Speakers (Hall 2)\n9:00,A,B,C,D", want: want},
		{file: "Time,Hall (speaker),Hall,Hall 2 (speaker),Hall 2\n9:00,C,A,D,B", want: want},
		{file: "Time,Hall_title,Hall_speaker,Hall 2_title,Hall 2_speaker\n9:00,A,C,B,D", want: want},
		{file: "Time,Hall,Hall 2,Speaker,Speaker\n9:00,A,B,C,D", want: want},
		{file: "Time,Hall,Who,Photo,Hall 2,Who,Slides\n9:00,A,C,img/c.jpg,B,D,https://example.org/b", want: want},
		{file: "Time,Hall,Hall 2,Hall folk,Hall 2 folk\n9:00,A,B,C,D", query: importQuery{Columns: "4:speakers,5:speakers"}, want: want},
		{
			file:  "Time,Hall,Notes\n9:00,A,B",
			query: importQuery{Columns: "3:room_titles"},
			want:  "Hall: 17 09:00-09:30 A; Notes: 17 09:00-09:30 B",
		},
		{file: "Time,Title,Speaker 1,Speaker 2\n9:00,A,C,D", want: ": 17 09:00-09:30 A (C, D)"},
		{
			file:  "Klo,Title,Sali,Puhuja\n900,A,Hall,C",
			query: importQuery{Columns: "1:start,3:room,4:speakers"},
			want:  "Hall: 17 09:00-09:30 A (C)",
		},
		{file: "Date,Time,Title\nsoon,9:00,A", query: importQuery{Columns: "1:ignored"}, want: ": 17 09:00-09:30 A"},
	})
}

func TestRoomNumbersAreNoDates(t *testing.T) {
	for room := range strings.SplitSeq("Raum 1.04|HS 2.10|B1.02|Room 1/2|Salle 3.1 (annexe)", "|") {
		checkReviews(t, []reviewCase{{
			file: "Time,Hall," + room + "\n18 May,,\n9:00,A,B",
			want: "Hall: 18 09:00-09:30 A; " + room + ": 18 09:00-09:30 B",
		}})
	}
	for day := range strings.SplitSeq("Samstag 18/5|Hall 18 May|Hackathon 18.5.|Hackathon 18/5|Hall 18.05.2030", "|") {
		checkReviews(t, []reviewCase{{file: "Time,17 May," + day + "\n9:00,A,B", want: ": 17 09:00-09:30 A, 18 09:00-09:30 B"}})
	}
}

func TestListWithUnknownHeadings(t *testing.T) {
	checkReviews(t, []reviewCase{{
		file: "Klo,Sali,Esitys\n9:00,Iso,Mesh networks\n9:00,Pieni,Cheap radios\n10:00,Iso,Antennas\n10:00,Pieni,Soldering",
		want: "Iso: 17 09:00-10:00 Mesh networks, 17 10:00-10:30 Antennas; Pieni: 17 09:00-10:00 Cheap radios, 17 10:00-10:30 Soldering",
	}, {
		file: "Time,Hall,Annex\n9:00,A,Games\n10:00,B,Games", // a room may repeat its program
		want: "Hall: 17 09:00-10:00 A, 17 10:00-10:30 B; Annex: 17 09:00-10:00 Games, 17 10:00-10:30 Games",
	}})
}

func TestOneRefusalCoversAllSpeakers(t *testing.T) {
	for _, rows := range []string{"9:00,A,C,x\n9:00,A,B,", ",,C,x", "9:00,,C,x", ",,C,\n,,B,x"} {
		p := readAsStudio(t, "Time,Title,Speaker,Do not record\n9:00,A,B,\n"+rows, importQuery{})
		if all := p.Rooms[0].Talks; len(all) != 1 || !all[0].DoNotRecord || all[0].Speakers != "B, C" || len(p.Breaks) > 0 {
			t.Errorf("%q: got %+v, breaks %v", rows, all, p.Breaks)
		}
	}
}

func TestQuestions(t *testing.T) {
	room := func(name string) string { return "Time,Room,Title,Speaker\n9:00," + name + ",A,ana" }
	for file, want := range map[string]string{
		"Date,Time,Title\n2029-05-17,9:00,A\n2031-05-17,9:00,B\n2040-05-17,9:00,C": "far_year 2 4",
		icsFile("SUMMARY:A\nDTSTART:20010517T090000Z"):                             "far_year 1; no_length 1",
		"Time,Hall,Annex\n9:00,A,B\n16:00,C,D\nDag 2,,\n8:00,E,F":                  "times_restart 5.2",
		"Time,Room,Title\n9:00,Hall,A\n16:00,Hall,B\n9:00,Annex,C":                 "",
		"Date,Time,Title\n2030-05-17,16:00,A\n2030-05-17,9:00,B":                   "",
		"Time,Title\n9:00-15:00,A\n10:00-11:00,B\n14:00-16:00,C\n16:00-17:00,D":    "overlap 2 3 4",
		room("Maria Silva"):   "odd_room 2",
		room("Dr. Lee"):       "odd_room 2",
		room("Ana"):           "odd_room 2",
		room("img/ana.png"):   "odd_room 2",
		room("Main speakers"): "odd_room 2",
		room("Main Hall"):     "",
		room("Großer Saal"):   "",
	} {
		if got := questionsOf(readAsStudio(t, file, importQuery{})); got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

func TestFarYears(t *testing.T) {
	const file = "Date,Time,Title\n2001-05-17,9:00,A"
	moved := readAsStudio(t, file, importQuery{Year: 2030}).Rooms[0].Talks[0]
	if !moved.Start.Equal(friday.Add(9 * time.Hour)) {
		t.Errorf("the talk was moved to %v", moved.Start)
	}
	// Without a date from the user, only a clock that has been set counts.
	for now, want := range map[time.Time]string{friday: "far_year 2", time.Unix(0, 0): ""} {
		d, err := (&importQuery{TimeZone: "UTC"}).defaults(now)
		assert.NoError(t, err)
		p, err := parse([]byte(file), d)
		assert.NoError(t, err)
		if got := questionsOf(p); got != want {
			t.Errorf("at %v: got %q, want %q", now, got, want)
		}
	}
}

func accountOf(p importedProgram) string {
	var all []string
	for _, row := range p.Rows {
		all = append(all, strings.TrimSpace(fmt.Sprint(row.ID, " ", row.Kind, " ", row.Reason)))
	}
	for _, c := range p.TableColumns {
		all = append(all, joinFilled([]string{c.Heading + ":", c.Role, c.Room, c.Reason}, " "))
	}
	return strings.Join(all, ", ")
}

func TestEveryRowIsListed(t *testing.T) {
	const start = "\nDTSTART:20300517T090000Z"
	for file, want := range map[string]string{
		"Fair,,\nTime,Title,Level\nSaturday,,\nMorning,,\n9:00,A,1\n9:00,A,2\n---,,\n10:00,Tea,\n11:00,,1\nTBA,B,\n25:00,C,": "" +
			"1 left_out above_table, 2 heading column_names, 3 heading day, 4 heading no_time, 5 talk, 6 joined, 7 left_out empty, " +
			"8 break, 9 left_out untitled, 10 left_out no_time, 11 left_out unreadable, Time: start, Title: title, Level: ignored unused",
		"Time,Hall,Hall speaker,Annex,Photo\n9:00,A,B,,b.png\n10:00,Tea,,,\n11:00,,,,": "" +
			"1 heading column_names, 2.2 talk, 3.2 break, 3.4 break spread, 4 left_out empty, " +
			"Time: start, Hall: room_titles Hall, Hall speaker: speakers Hall, Annex: room_titles Annex, Photo: ignored files",
		"Time,Hall,Annex,Type\n9:00,A,,Keynote\n10:00,,,Posters": "1 heading column_names, 2.2 talk, 3 left_out untitled, " +
			"Time: start, Hall: room_titles Hall, Annex: room_titles Annex, Type: type Annex",
		"Fair\nRoom,9:00,10:00\nHall,A,B,C": "1 heading column_names, 2.2 talk, 3.2 talk, 4.2 left_out no_time, " +
			"5 left_out above_table, Time: start, Hall: room_titles Hall",
		icsFile("SUMMARY:A"+start, "STATUS:CANCELLED"+start, "SUMMARY:B\nDTSTART:20300517", "SUMMARY:C\nDTSTART:soon", "UID:1"+start,
			"CATEGORIES:Posters"+start, "SUMMARY:D\nRRULE:FREQ=DAILY"+start): "" +
			"1 talk, 2 left_out cancelled, 3 left_out all_day, 4 left_out unreadable, 5 left_out untitled, " +
			"6 talk other_title, 7 talk recurring",
		`<schedule><day date="2030-05-17"><room><event><title>A</title></event>
			<event><type>Posters</type><start>09:00</start><duration>00:30</duration></event></room></day></schedule>`: "" +
			"1 left_out unreadable, 2 talk other_title",
	} {
		if got := accountOf(readAsStudio(t, file, importQuery{})); got != want {
			t.Errorf("%q:\ngot  %s\nwant %s", file, got, want)
		}
	}
}

func TestRowChoices(t *testing.T) {
	const list = "Time,Title\n9:00,Coffee\nSaturday,\n10:00,Yoga\nTBA,Party games\n"
	rows := func(choices string) importQuery { return importQuery{Rows: choices} }
	checkReviews(t, []reviewCase{
		{file: "# Exported: 2030-05-02\nTime,Title\n9:00,A", want: ": 17 09:00-09:30 A"},
		{file: "Export fair 2030-05-02\nTime,Title\n9:00,A", query: rows("1:heading"), want: ": 02 09:00-09:30 A"},
		{file: list, query: rows("2:talk,4:break"), want: ": 17 09:00-09:30 Coffee, 18 10:00-10:30 [Yoga]"},
		{file: list, query: rows("2:heading,3:left_out,5:talk:11:00"), want: ": 17 10:00-11:00 Yoga, 17 11:00-11:30 Party games"},
		{file: list, query: rows("2:left_out,3:talk:08:00"), want: ": 17 08:00-10:00 Saturday, 17 10:00-10:30 Yoga"},
		{file: "Time,Title,Notes\n9:00,,Posters", query: rows("2:talk"), want: ": 17 09:00-09:30 9:00 · Posters"},
		{file: "Time,Hall,Annex\n9:00,Coffee,", query: rows("2.2:talk"), want: "Hall: 17 09:00-09:30 Coffee"},
		{file: icsFile("SUMMARY:A\nDTSTART:20300517"), query: rows("1:talk"), want: ": 17 00:00-00:00 A"},
		{file: icsFile(series + "STATUS:CANCELLED\nDURATION:PT1H"), query: rows("1:talk"), want: ": 17 07:00-08:00 A"},
	})

	// The user cannot clear a speaker's refusal here.
	if p := readAsStudio(t, sample(t, "frab.xml"), rows("2:talk")); !p.Rooms[0].Talks[1].DoNotRecord {
		t.Error("the talk would be recorded")
	}
}

// A stored program is matched with the next import by IDs, which Do not record follows.
func TestStableIDs(t *testing.T) {
	const file = "Time,Title\n9:00,<i>A</i>\n10:00,Tea\n11:00,Tea"
	guessed := readAsStudio(t, file, importQuery{}).Rooms[0].Talks
	if want := hashID("1 <i>A</i>"); guessed[0].ID != want {
		t.Errorf("removing the markup has changed the ID to %s", guessed[0].ID)
	}
	chosen := readAsStudio(t, file, importQuery{Rows: "2:break,3:left_out,4:talk"}).Rooms[0].Talks
	if chosen[0].ID == guessed[0].ID || chosen[1].ID != guessed[2].ID {
		t.Errorf("got %+v after %+v", chosen, guessed)
	}
}

func TestInvalidChoices(t *testing.T) {
	for _, q := range []importQuery{
		{Rows: "2"}, {Rows: "2:joined"}, {Rows: "2:talk:soon"}, {NewDays: "x"}, {Columns: "1:x"}, {Columns: "title"},
	} {
		q.TimeZone = "UTC"
		if _, err := q.defaults(friday); err == nil {
			t.Errorf("%+v was accepted", q)
		}
	}
}

func FuzzChoices(f *testing.F) {
	f.Add(sample(f, "field/types.csv"), "3:talk,4:break:9:30", "4", "2:title,4:room", 2031)
	f.Add(sample(f, "field/speaker-columns.csv"), "1:talk:8:00,2.2:left_out", "3.2", "4:room_titles,5:do_not_record", 0)
	f.Add(sample(f, "field/markup.csv"), "", "", "1:ignored", 0)
	f.Add(sample(f, "field/day-after-date.csv"), "2:heading", "", "", 0)
	f.Add(sample(f, "field/stray-colon.csv"), "", "", "", 0)
	f.Add(icsFile(series+"RRULE:FREQ=DAILY;COUNT=2", series), "1:break", "", "", 0)
	f.Fuzz(func(t *testing.T, file, rows, newDays, columns string, year int) {
		q := importQuery{TimeZone: "UTC", Date: "2030-05-17", Partial: true, Rows: rows, NewDays: newDays, Columns: columns, Year: year}
		if d, err := q.defaults(friday); err == nil {
			checkSavable(t, []byte(file), d)
		}
	})
}
