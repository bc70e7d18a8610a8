package program

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"shoal/internal/testkit/assert"
)

// describe parses a file for a user who is an hour behind UTC.
func describe(file string) string {
	p, err := parse([]byte(file), defaults{zone: time.FixedZone("", -3600)})
	if err != nil {
		return err.Error()
	}
	var b strings.Builder
	for _, room := range p.Rooms {
		for _, t := range room.Talks {
			fmt.Fprintf(&b, "%s|%s|%v|%s|%s|%v\n", room.Name, t.Start.Format("02 15:04"), t.End.Sub(t.Start).Minutes(), t.Title, t.Speakers, t.DoNotRecord)
		}
	}
	return b.String() + strings.Join(p.Notes, " ")
}

func sample(tb testing.TB, name string) string {
	data, err := os.ReadFile(filepath.Join("testdata", name))
	assert.NoError(tb, err)
	return string(data)
}

func TestExports(t *testing.T) {
	for name, want := range map[string]string{
		"pretalx.xml": `Main hall|17 07:30|30|Opening & welcome|Programme committee, Équipe vidéo|false
Main hall|17 08:00|45|What the <video> element can do|Web working group|false
Main hall|17 09:00|30|Incident stories||true
Main hall|17 09:30|60|Radio on a small board||false
Workshop|17 08:00|1560|Hackathon||false
`,
		"frab.xml":    "Großer Saal|18 00:30|45|Später Vortrag||false\nGroßer Saal|18 01:30|60|Quiz||true\nassumed_zone",
		"pretalx.ics": "Main hall|17 07:30|30|Opening; welcome - Programme committee, Équipe vidéo||false\nno_opt_out",
		"program.csv": "Hall|17 15:00|60|Tides, maps and cafés|Harbor office, Équipe vidéo|false\nHall|17 17:00|30|Closing||true\nFoyer|18 10:15|45|Posters|Students|false\nassumed_zone",
		"frab.ics":    "Saal 1|17 07:30|30|Eröffnung - Orga||false\nSaal 1|17 15:00|60|Closing||false\nno_opt_out",
	} {
		text := sample(t, name)
		utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		ansi, _ := charmap.Windows1252.NewEncoder().String(text)
		for variant, file := range map[string]string{
			"original": text, "BOM": "\ufeff\n" + text, "UTF-16": utf16, "Windows-1252": ansi, "ZIP": zipped(t, "._"+name, "<", "export/"+name, text), "CRLF": strings.ReplaceAll(text, "\n", "\r\n"),
		} {
			if got := describe(file); got != want {
				t.Errorf("%s, %s:\n%s\nwant:\n%s", name, variant, got, want)
			}
		}
	}
}

func icsFile(events ...string) string {
	return "BEGIN:VCALENDAR\nBEGIN:VEVENT\n" + strings.Join(events, "\nEND:VEVENT\nBEGIN:VEVENT\n") + "\nEND:VEVENT\nEND:VCALENDAR\n"
}

func TestUnusualFiles(t *testing.T) {
	const talk = "SUMMARY:A\nDTSTART:20300517T090000Z"
	schedule := sample(t, "pretalx.xml")
	for _, tt := range []struct{ file, want string }{
		{icsFile("SUMMARY;LANGUAGE=de:A\nDTSTART;TZID=\"W. Europe Standard Time\":20300517T090000\nDURATION:PT1H5M"), "|17 07:00|65|A|"},
		{icsFile("SUMMARY:A\nDTSTART;TZID=/mozilla.org/20050126_1/Asia/Tokyo:20300517T090000"), "|17 00:00|0|A|"},
		{icsFile("SUMMARY:A\nDTSTART;TZID=Mars:20300517T090000"), "|17 10:00|0|A||false\nno_opt_out assumed_zone"},
		{icsFile("BEGIN:VALARM\nSUMMARY:Alarm\nDURATION:PT5M\nEND:VALARM\n" + talk), "|0|A|"},
		{icsFile("SUMMARY:caf\xc3\n \xa9\n" + talk), "|café|"},
		{icsFile(talk+"\nRRULE:FREQ=DAILY", "SUMMARY:B\nDTSTART;VALUE=DATE:20300517"), "|A||false\nno_opt_out recurring all_day"},
		{icsFile(talk + "\nSTATUS:CANCELLED"), "no talks"},
		{icsFile(talk + "\nDTEND:20300517T080000Z"), `"A" ends before it starts`},
		{icsFile("SUMMARY:A\nDTSTART:17.5.2030"), `"A" has an invalid DTSTART "17.5.2030"`},
		{icsFile("SUMMARY:" + strings.Repeat("x", 300) + "\n" + talk), "|" + strings.Repeat("x", 199) + "…|"},
		{strings.TrimSuffix(icsFile(talk), "END:VCALENDAR\n"), "incomplete"},
		{strings.Repeat(icsFile(talk+"\nSTATUS:CANCELLED"), maxFileTalks+1), "more than 5000"},
		{strings.Replace(schedule, "Incident ", "Incident\v", 1), "|Incident stories||true"},
		{strings.Replace(schedule, "Incident ", "Incident\ufffe\uffff", 1), "|Incident stories||true"},
		{strings.Replace(schedule, "Incident ", "Incident&#65534;&#65535;", 1), "|Incident stories||true"},
		{strings.Replace(schedule, "00:45", "365:01:05", 1), "|525665|What the"},
		{strings.Replace(schedule, "00:45", "1000:05", 1), "|60005|What the"},
		{strings.Replace(schedule, "00:45", "00:120", 1), "|120|What the"},
		{strings.Replace(schedule, "00:45", "9999:00:00", 1), "|What the"},
		{strings.Replace(schedule, "00:45", "00:45:00", 1), `invalid duration "00:45:00"`},
		{strings.Replace(schedule, ">true<", "> True <", 1), "|Incident stories||true"},
		{strings.Replace(schedule, "00:45", "soon", 1), `invalid duration "soon"`},
		{schedule[:len(schedule)/2], "unexpected EOF"},
		{`<!DOCTYPE schedule [<!ENTITY a "aaaa">]><schedule>&a;</schedule>`, "invalid character entity"},
		{strings.Repeat("<schedule>", 100), "neither"},
		{"<!DOCTYPE html><html>", "neither"},
		{`{"schedule": {}}`, "neither"},
		{" ", "empty"},
		{icsFile("SUMMARY:Café für alle\nDESCRIPTION:cut \xc3\n" + talk), "|Café für alle|"},
		{strings.Replace(schedule, "Hackathon", "Hackathon \xc3", 1), "Équipe vidéo"},
		{icsFile(talk, "DTSTART:20300517T100000Z"), "|A||false\nno_opt_out untitled"},
		{strings.Replace(schedule, ">Hackathon<", "><", 1), "board||false\nuntitled"},
		{icsFile(talk, talk+"\nX-MICROSOFT-CDO-ALLDAYEVENT:TRUE"), "all_day"},
		{icsFile(talk, "SUMMARY:B\nDTSTART;TZID=Asia/Tokyo:20300517T000000\nDURATION:P2D"), "all_day"},
		{icsFile(talk, "SUMMARY:B\nDTSTART:20300517T010000Z\nDTEND:20300518T005900Z"), "all_day"},
		{icsFile("SUMMARY;ALTREP=\"cid:a;b\":B: C\n" + talk), "|B: C|"},
		{strings.Replace(schedule, "<start>09:30", "<start>07:30", 1), "two_times"},
		{"Date,Start,Title\n2030-05-17,9:00,\xc4\xee\xf0\xee\xe3\xe0 \xe4\xee\xec\xee\xe9", "|Дорога домой|"},
	} {
		if got := describe(tt.file); !strings.Contains(got, tt.want) {
			t.Errorf("%.150q: got %q, want %q", tt.file, got, tt.want)
		}
	}
}

func TestCalendarZoneMatchesDatabase(t *testing.T) {
	var rules []observance
	for _, r := range [][3]string{
		{"20001029T020000", "-0500", "BYDAY=-1SU;BYMONTH=10;UNTIL=20061029T060000Z"},
		{"20071104T020000", "-0500", "BYDAY=1SU;BYMONTH=11"},
		{"20000402T020000", "-0400", "BYDAY=1SU;BYMONTH=4;UNTIL=20060402T070000Z"},
		{"20070311T020000", "-0400", "BYDAY=2SU;BYMONTH=3"},
	} {
		o, _ := parseObservance("EST", component{"DTSTART": {value: r[0]}, "TZOFFSETTO": {value: r[1]}, "RRULE": {value: "FREQ=YEARLY;" + r[2]}})
		rules = append(rules, o)
	}
	zone := loadZone("America/New_York")
	for day := range 20 * 365 {
		_, want := time.Date(2001, 1, day, 9, 0, 0, 0, zone).Zone()
		local := time.Date(2001, 1, day, 9, 0, 0, 0, time.UTC)
		if got, _ := offsetAt(rules, "EST", local); got != want {
			t.Fatalf("offset at %v = %d, want %d", local, got, want)
		}
	}
}

func FuzzCalendar(f *testing.F) {
	f.Add([]byte(icsFile(series+"RRULE:FREQ=WEEKLY;BYDAY=MO;UNTIL=20300601\nEXDATE:20300520\nRDATE:20300521", series+"RECURRENCE-ID:20300517T090000")))
	fuzzImport(f, "pretalx.ics", "frab.ics")
}

func FuzzArchive(f *testing.F) {
	f.Add([]byte(zipped(f, "a.ics", sample(f, "frab.ics"))))
	fuzzImport(f)
}

func FuzzTable(f *testing.F) {
	f.Add([]byte("17 May\nTime;Length;Title\n2-3pm;;A\n2030-05-17T09:00:00-04:00;1h30;B"))
	fuzzImport(f, "program.csv")
}

func FuzzSchedule(f *testing.F) { fuzzImport(f, "pretalx.xml", "frab.xml") }

// fuzzImport checks that whatever is imported can be saved.
func fuzzImport(f *testing.F, seeds ...string) {
	for _, name := range seeds {
		f.Add([]byte(sample(f, name)))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		checkSavable(t, file, defaults{zone: time.UTC, date: friday, partial: true})
	})
}

func checkSavable(t *testing.T, file []byte, d defaults) {
	p, err := parse(file, d)
	if err != nil {
		return
	}
	checkAccount(t, p)
	for _, room := range p.Rooms {
		if err := normalize(room.Talks); err != nil {
			t.Error(err)
		}
		for _, talk := range room.Talks {
			if !utf8.ValidString(talk.Title) || utf8.RuneCountInString(talk.Title) > maxText || strings.ContainsAny(talk.Title, "\n\r\x00") {
				t.Errorf("title %q", talk.Title)
			}
		}
	}
}
