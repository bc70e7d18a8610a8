package program

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var friday = time.Date(2030, 5, 17, 0, 0, 0, 0, time.UTC)

type programCase struct{ file, want, notes string }

// outline lists a program's rooms and talks, with breaks in brackets, and its less usual notes.
func outline(file string, d defaults) (program, notes string) {
	d.zone, d.date = time.UTC, friday
	p, err := parse([]byte(file), d)
	if err != nil {
		return err.Error(), ""
	}
	return outlineOf(p)
}

func outlineOf(p importedProgram) (program, notes string) {
	var rooms []string
	for _, room := range p.Rooms {
		var entries []string
		for _, t := range room.Talks {
			title := t.Title
			if t.Speakers != "" {
				title += " (" + t.Speakers + ")"
			}
			if t.DoNotRecord && slices.Contains(p.Breaks, t.ID) {
				title = "[" + title + "]"
			}
			entries = append(entries, t.Start.Format("02 15:04-")+t.End.Format("15:04 ")+title)
		}
		rooms = append(rooms, room.Name+": "+strings.Join(entries, ", "))
	}
	isUsual := func(n string) bool { return n == noteNoOptOut || n == noteAssumedZone || n == noteAssumedDate }
	if p.Columns != nil {
		p.Notes = append(p.Notes, fmt.Sprint("column=", p.TitleColumn))
	}
	return strings.Join(rooms, "; "), strings.Join(slices.DeleteFunc(p.Notes, isUsual), " ")
}

func checkPrograms(t *testing.T, cases []programCase) {
	t.Helper()
	for _, tt := range cases {
		if got, notes := outline(tt.file, defaults{}); got != tt.want || notes != tt.notes {
			t.Errorf("%q:\ngot  %s {%s}\nwant %s {%s}", tt.file, got, notes, tt.want, tt.notes)
		}
	}
}

func TestRelativeDays(t *testing.T) {
	const want = ": 17 09:00-09:30 A, 18 09:00-09:30 B"
	var cases []programCase
	for _, days := range [][2]string{
		{"fri", "sat"},
		{"FRIDAY", "SATURDAY"},
		{"Fr.", "Sa."},
		{"Freitag", "Sonnabend"},
		{"ven.", "samedi"},
		{"Viernes", "sáb"},
		{"venerdì", "Sabato"},
		{"sexta-feira", "Sábado"},
		{"6ª feira", "sáb."},
		{"Friday morning", "Saturday afternoon"},
		{"Day 1", "Day 2"},
		{"Tag 1", "2. Tag"},
		{"J1", "Jour 2"},
		{"Primer día", "Segunda jornada"},
		{"1° giorno", "Dia 2"},
		{"Day one", "2nd day"},
		{"Day 1 (Friday)", "Day 2 / Hands on"},
		{"Fri 17", "Saturday 18th"},
		{"17 May 2030", "Saturday"},
		{"== Day 1 ==", "Conference day 2"},
	} {
		for _, layout := range []string{
			"Day;Time;Title\n%s;9:00;A\n%s;9:00;B",
			"Time;Title\n%s;\n9:00;A\n%s;\n9:00;B",
			"Time;Title\n;%s\n9:00;A\n;%s\n9:00;B",
			"%s\nTime;Title\n9:00;A\n\n%s\nTime;Title\n9:00;B",
			"Time;Title\n%s 9:00;A\n%s 9:00;B",
		} {
			cases = append(cases, programCase{file: fmt.Sprintf(layout, days[0], days[1]), want: want})
		}
	}
	const head = "Day,Time,Title\n"
	checkPrograms(t, append(cases, []programCase{
		{head + "1,9:00,A\n2,9:00,B", want, ""},
		{head + "17,9:00,A\n18,9:00,B", want, ""},
		{head + "1,,\n,9:00,A\n2,,\n,9:00,B", want, ""},
		{head + "sat,9:00,B\nfri,9:00,A", want, ""},
		{head + "Sa,9:00,A\nDo,9:00,B", ": 18 09:00-09:30 A, 19 09:00-09:30 B", ""},
		{head + "Di,9:00,A\nMi,9:00,B", ": 21 09:00-09:30 A, 22 09:00-09:30 B", ""},
		{head + "mar,9:00,A\nmié,9:00,B", ": 21 09:00-09:30 A, 22 09:00-09:30 B", ""},
		{head + "2030-06-01,9:00,A\nDay 2,9:00,B", ": 01 09:00-09:30 A, 02 09:00-09:30 B", ""},
		{"Time,Title\nDay 1,Friday\n9:00,A\nDay 2,18 May\n9:00,B", want, ""},
		{"Time,Title\n9:00,A\nDay 2,Hands on\n9:00,B", want, "no_time"},
		{"Time,Title\nSaturday,\n9:00,A\n,Black Friday\n,Do it yourself\n10:00,B", ": 18 09:00-10:00 A, 18 10:00-10:30 B", "no_time"},
		{head + "soon,9:00,A", `line 2: invalid date "soon"; expected a form such as 2030-05-17, Friday or Day 1`, ""},
	}...))
}

func TestAfternoons(t *testing.T) {
	for _, tt := range []struct{ times, want string }{
		{"11:15 - 12:15|12:15 - 1:30|1:45 - 3:00", "11:15-12:15 12:15-13:30 13:45-15:00"},
		{"2:00|3:00", "14:00-15:00 15:00-15:30"},
		{"11:00|01:00|5:00|7:00|9:00", "11:00-13:00 13:00-17:00 17:00-19:00 19:00-21:00 21:00-21:30"},
		{"6:30|7:15|8:00", "18:30-19:15 19:15-20:00 20:00-20:30"},
		{"6:30|7:15|10:00|1:00", "06:30-07:15 07:15-10:00 10:00-13:00 13:00-13:30"},
		{"4:00|9:00", "09:00-09:30 16:00-16:30"},
		{"9-5", "09:00-17:00"},
		{"7:00 PM - 8:00", "19:00-20:00"},
		{"13:00|2:30", "13:00-14:30 14:30-15:00"},
		{"2:00|22:30 - 0:15", "02:00-02:30 22:30-00:15"},
		{"02:00|03:00", "02:00-03:00 03:00-03:30"},
		{"2:00 AM", "02:00-02:30"},
		{"9:30--10:00|2:30 PM EDT|18:00 - late", "09:30-10:00 14:30-18:00 18:00-18:30"},
	} {
		file := "Time,Title\n" + strings.ReplaceAll(tt.times, "|", ",A\n") + ",A"
		got, _ := outline(file, defaults{})
		if got = strings.NewReplacer(": 17 ", "", " A, 17", "", " A", "").Replace(got); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.times, got, tt.want)
		}
	}
	if got, notes := outline("Time,Title\n2:00,A", defaults{clock24: true}); got != ": 17 02:00-02:30 A" || notes != "afternoon night" {
		t.Errorf("with clock24: got %s {%s}", got, notes)
	}
}

func TestLists(t *testing.T) {
	const one = ": 17 09:00-09:30 A"
	checkPrograms(t, []programCase{
		{"<Name of the event>,,\nDate,Start,Title\n2030-05-17,9:00,A", one, ""},
		{"<schedule>;\n<Start>;<Title>\n9:00;A", one, ""},
		{"Start;Title;Room\r9:00;S\x8eance \x88 l\xd5h\x99tel;Th\x8e\x89tre\r", "Théâtre: 17 09:00-09:30 Séance à l’hôtel", ""},
		{
			"Start,End,Room,Title\n9:00,9:45,Hall,A\n,,Annex,B\n10:00,10:45,Hall,\n,,Annex,C\n,,Annex,D\nTBA,,Garden,E",
			"Hall: 17 09:00-09:45 A; Annex: 17 09:00-09:45 B, 17 10:00-10:45 C", "merged_time untitled no_time",
		},
		{"Time,Room,Title\n9:00,Hall,A\nDay 2\n,Annex,B", "Hall" + one, "no_time"},
		{"Time,Title\n-----\n9:00,A", one, ""},
		{"Horodateur,Titre\n17/05/2030 09:00:00,A", one, ""},
		{"Day,Hour,Title\nFri,9:00,A", one, ""},
		{"9:00,9:45,Ada,Mesh networks\n10:00,10:45,Bo,Radios", ": 17 09:00-09:45 Mesh networks, 17 10:00-10:45 Radios", "column=4"},
		{"Time,Room,Speaker,Paper\n9:00,Hall,Library,A", "Hall" + one + " (Library)", "column=4"},
		{"Time,Stage,Band\n9:00,Tent,A\n10:00,Tent,B", "Tent: 17 09:00-10:00 A, 17 10:00-10:30 B", "column=3"},
		{"Time,Description,Level,Language\n9:00,A,Easy,German", one, "column=2"},
		{"Time,Speaker\n9:00,A", one, "column=2"},
	})
}

func TestGrids(t *testing.T) {
	const (
		rows    = "9:00-9:45,A,\n10:00-10:45,B,C\n"
		want    = "Hall: 17 09:00-09:45 A, 17 10:00-10:45 B; Annex: 17 10:00-10:45 C"
		twoDays = "Hall: 17 09:00-09:30 A, 18 09:00-09:30 C; Annex: 17 09:00-09:30 B, 18 09:00-09:30 D"
		speaker = "Hall: 17 09:00-09:30 A (Library); Annex: 17 09:00-09:30 B (Museum)"
		lunch   = "Hall: 17 09:00-12:00 A, 17 12:00-12:30 [Lunch]; Annex: 17 09:00-12:00 B, 17 12:00-12:30 [Lunch]"
	)
	cases := []programCase{
		{file: "Time,Hall,Annex\n" + rows, want: want},
		{file: ",Hall,Annex\n" + rows, want: want},
		{file: "Spring fair,,\nTime / room,Hall,Annex\n" + rows, want: want},
		{file: "Friday,Hall,Annex\n" + rows, want: want},
		{file: "Von;Bis;Hall;Annex;Notizen\n9.00;9.45;A;-;x\n10.00;10.45;B;C;", want: want},
		{file: ",,Hall,Annex\n9:00,9:45,A,\n10:00,10:45,B,C", want: want},
		{file: "Day,Time,Hall,Annex\nFri,8:00,,\n,9:00,A,B\nSat,8:00,,\n,9:00,C,D", want: twoDays},
		{file: "Time,Hall,Annex\nDay 1,,\n9:00,A,B\nDay 2,Day 2,Day 2\n9:00,C,D", want: twoDays},
		{file: "Time,Hall,Annex\n9:00,A,B\nDay 2,Hands on,\n9:00,C,D", want: twoDays},
		{file: "Friday,Hall,Annex\n9:00,A,B\nSaturday,Annex,Hall\n9:00,D,C", want: twoDays},
		{file: "Friday\n,Hall,Annex\n9:00,A,B\nSaturday\n,Annex,Hall\n9:00,D,C", want: twoDays},
		{file: ",Friday,,Saturday,\nTime,Hall,Annex,Hall,Annex\n9:00,A,B,C,D", want: twoDays},
		{file: "Room;9:00-9:45;10:00-10:45\nHall;A;B\nAnnex;;C", want: want},
		{file: "Friday,9:00,10:00\nHall,A\nAnnex,B\nSaturday,9:00,10:00\nHall,C\nAnnex,D", want: twoDays},
		{file: "Day 1\n,9:00,10:00\nHall,A\nAnnex,B\nDay 2\n,9:00,10:00\nHall,C\nAnnex,D", want: twoDays},
		{file: "Time,Fri 17 May,Sat 18 May\n9:00,A,B", want: ": 17 09:00-09:30 A, 18 09:00-09:30 B"},
		{file: "Time,Hall,Speaker,Annex,Speaker\n9:00,A,Library,B,Museum", want: speaker},
		{file: ",Hall,,Annex,\nTime,Title,Speaker,Title,Speaker\n9:00,A,Library,B,Museum", want: speaker},
		{file: "Time,Hall,Annex\n9:00,A,B\n12:00,Lunch,", want: lunch},
		{file: "Time,Hall,Annex,Foyer\n9:00,A,B,\n12:00,,,Lunch", want: lunch},
		{file: "Time,Hall,Annex\n9:00,A,B\n12:00,Lunch,C", want: strings.TrimSuffix(lunch, "[Lunch]") + "C"},
		{file: "Time,Hall,Annex\n9:00,Sunday,Monday", want: "Hall: 17 09:00-09:30 Sunday; Annex: 17 09:00-09:30 Monday"},
	}
	for i := range cases {
		cases[i].notes = "column=-1"
	}
	checkPrograms(t, append(cases, programCase{
		"Time,Hall,Annex\n9:00,A,B\n,Library,Museum", "Hall: 17 09:00-09:30 A; Annex: 17 09:00-09:30 B", "no_time column=-1",
	}))

	for column, want := range map[int]string{
		0:           ": 17 09:00-09:30 A",
		3:           ": 17 09:00-09:30 B",
		everyColumn: "Talk: 17 09:00-09:30 A; Workshop: 17 09:00-09:30 B",
	} {
		if got, notes := outline("Time,Talk,Workshop\n9:00,A,B", defaults{titleColumn: column}); got != want || notes == "" {
			t.Errorf("column %d: got %s {%s}, want %s and a question", column, got, notes, want)
		}
	}
}

func FuzzGrid(f *testing.F) {
	f.Add([]byte(",Fri,,Day 2,\nTime,Hall,Speaker,Annex,Speaker\n11-1,A,B,Lunch,\nSat,Annex,,Hall\n1:30,Tea,,,"), everyColumn)
	f.Add([]byte("Fri\nRoom,9:00,10:00\nHall,A,Tea\nSat,2-3,3-4\nAnnex,,B"), 0)
	f.Add([]byte("<Event>\nDay,Time,Room,Title\n6ª feira,9:00,All,A\n,,Annex,B"), 3)
	f.Fuzz(func(t *testing.T, file []byte, titleColumn int) {
		checkSavable(t, file, defaults{zone: time.UTC, date: friday, titleColumn: titleColumn})
	})
}

func FuzzRelativeDay(f *testing.F) {
	f.Add("Day 2 (Sat)")
	f.Add("6ª feira")
	f.Fuzz(func(t *testing.T, text string) {
		d, ok := parseRelativeDay(text)
		if !ok {
			return
		}
		date, ok := findDayStyle([]relativeDay{d}).resolve(d, friday)
		if ok && date.Before(friday.Add(-day)) { // day 0 is the day before
			t.Errorf("%+v is on %v", d, date)
		}
	})
}
