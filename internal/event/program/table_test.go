package program

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestTables(t *testing.T) {
	const head = "Date,Start,End,Title\n"
	for _, tt := range []struct{ file, want string }{
		{"Date ,Time Start,Time End,Room,Title,Speakers\r17/05/30,2:00 p.m.,3:00 p.m.,Hall,A,B", "Hall|17 15:00|60|A|B|false\nno_opt_out assumed_zone"},
		{"sep=;\nSommerfest;;\n;;\nTITEL;Notiz;Uhrzeit;Datum\nA, B;x;9.10 - 10.05 Uhr;17.5.2030", "|17 10:10|55|A, B|"},
		{"\tName\tTopic\tStart (time)\tStart (date)\n\tB\t5\" disks\t9h30\t17 mai 2030", `|17 10:30|30|5" disks|B|`},
		{"17 May 2030\nTime,Title\n9:00,A\n9:20,B\nDay 2: 18 May 2030,\nTime,Title\n2-3pm,C", "|17 10:00|20|A||false\n|17 10:20|30|B||false\n|18 15:00|60|C|"},
		{"Title,Start,Duration\nA,2030-05-17T09:00:00-04:00,1:30", "|17 13:00|90|A|"},
		{"Title,Start,End\nA,2030-05-17T09:00Z,2030-05-17 15:00+0530", "|17 09:00|30|A|"},
		{"Title,Date,Length,Time zone,Record?\nA,\"May 17, 2030 at 9 AM\",45 min,Asia/Tokyo,No", "|17 00:00|45|A||true"},
		{"Title,Start,Record?\nA,2030-05-17 9:00,No", "|true\nassumed_zone"},
		{head + "2030-05-17,11-1pm,,A\n,22:30,0:15,\"B\nC\"", "|17 12:00|120|A||false\n|17 23:30|105|B C|"},
		{head + "5/12/2030,noon,,A\n5/13/2030,0930,,B", "|12 13:00|30|A||false\n|13 10:30|"},
		{head + "2030-05-17,2:00 AM,,A\n,TBA,,B\n,9:00,,", "night no_time untitled"},
		{head + "13/5/2030,9:00,,A\n5/14/2030,9:00,,B", `line 3: the date "5/14/2030"`},
		{head + "2030-02-30,9:00,,A", "does not exist"},
		{head + "Friday,9:00,,A", `invalid date "Friday"`},
		{head + "17-18 May,9:00,,A", "invalid date"},
		{head + "3-4 March 2030,9:00,,A", "invalid date"},
		{head + ",9:00,,A", "year is missing"},
		{head + "2030-05-17,25:00,,A", `invalid time "25:00"`},
		{head + "2030-05-17,10:00,9:45,A", "ends before it starts"},
		{head + "2030-05-17,9:00,,A, B", "line 2 has more cells"},
		{head + "2030-05-17,9:00,,\"A\n2030-05-17,10:00,,B", "line 2: a cell starts with a quotation mark"},
		{"Date,Start,Room\n", "heading Title"},
		{"Date,Start,Title,Room\n2030-05-17,9:00,A,Hall 1\n,9:20,B,hall1.", "|20|A||false\nHall 1|"},
		{"Title,Room\n", "heading Start"},
	} {
		if got := describe(tt.file); !strings.Contains(got, tt.want) {
			t.Errorf("%q: got %q, want %q", tt.file, got, tt.want)
		}
	}
}

func TestDates(t *testing.T) {
	want := time.Date(2030, 5, 7, 0, 0, 0, 0, time.UTC)
	for note, forms := range map[string][]string{
		"": {
			"2030-05-07", "2030/5/7", "20300507", "07.05.30", "Di., 7. Mai 2030", "Tuesday, May 7th, 2030", "7-May-30",
			"mar. 7 de mayo de 2030", "mar. 07.05.2030", "2030-05-07 00:00:00", "2030年5月7日", "47610",
		},
		noteDateOrder:   {"5/7/2030", "05-07-30"},
		noteAssumedDate: {"", "7 May", "7.5."},
	} {
		for _, form := range forms {
			p, err := parse([]byte("Date;Start;Title\n"+form+";9:00;A"), defaults{zone: time.UTC, date: want, monthFirst: true})
			notes := slices.DeleteFunc(p.Notes, func(n string) bool { return n == noteNoOptOut || n == noteAssumedZone })
			if err != nil || p.Rooms[0].Talks[0].Start.Sub(want) != 9*time.Hour || strings.Join(notes, " ") != note {
				t.Errorf("%q: got %v, %v, %v", form, p.Rooms, notes, err)
			}
		}
	}
}

// TestTemplates reads the template that the studio offers, in every language.
func TestTemplates(t *testing.T) {
	files, _ := filepath.Glob("../../web/ui/locales/*/talkedit.json")
	if len(files) == 0 {
		t.Fatal("no locales")
	}
	for _, file := range files {
		var texts map[string]string
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &texts)
		}
		assert.NoError(t, err)
		template := texts["talkedit.template.headings"] + "\n" + strings.Replace(texts["talkedit.template.row"], "{date}", "2030-05-17", 1)
		h, _ := findHeader(template)
		if got := describe(template); len(h.columns) != len(h.cells) || !strings.Contains(got, "|17 10:00|45|") || !strings.Contains(got, "|false") {
			t.Errorf("%s: columns %v, program %q", file, h.columns, got)
		}
	}
}
