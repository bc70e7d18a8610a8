package program

import (
	"slices"
	"strings"
	"testing"
	"time"
)

const series = "UID:1\nSUMMARY:A\nDTSTART;TZID=Europe/Berlin:20300517T090000\n" // a Friday

func TestSeries(t *testing.T) {
	const daily = series + "RRULE:FREQ=DAILY;COUNT=3\n"
	const change = "UID:1\nSUMMARY:A\nDTSTART:20300517T100000Z\nRECURRENCE-ID"
	for _, tt := range []struct{ file, want string }{
		{icsFile(daily), "17T07 18T07 19T07"},
		{icsFile(change+":20300517T070000Z", daily), "17T10 18T07 19T07"},
		{icsFile(daily, change+";TZID=Europe/Berlin:20300517T090000\nSTATUS:CANCELLED"), "18T07 19T07"},
		{icsFile(daily, change+";RANGE=THISANDFUTURE:20300517T070000Z"), "17T10 recurring"},
		{icsFile(daily + "EXDATE:20300517T070000Z\nEXDATE;VALUE=DATE:20300519"), "18T07"},
		{icsFile(series + "RRULE:FREQ=DAILY\nEXDATE:20300517T090000,20300518T090000"), "19T07 recurring"},
		{icsFile(series + "RRULE:FREQ=DAILY;INTERVAL=2;UNTIL=20300521T070000Z"), "17T07 19T07 21T07"},
		{icsFile(series + "RRULE:FREQ=WEEKLY;INTERVAL=2;BYDAY=MO,FR;UNTIL=20300531"), "17T07 27T07 31T07"},
		{icsFile(series + "RRULE:FREQ=WEEKLY;INTERVAL=26;COUNT=2"), "17T07 15T08"},
		{icsFile(series + "RRULE:FREQ=MONTHLY;COUNT=2"), "17T07 recurring"},
		{icsFile(series + "RDATE:20300517T070000Z,20300520T120000Z"), "17T07 20T12"},
	} {
		p, err := parse([]byte(tt.file), defaults{zone: time.UTC})
		if err != nil {
			t.Fatalf("%s: %v", tt.file, err)
		}
		var starts []string
		for _, talk := range p.Rooms[0].Talks {
			starts = append(starts, talk.Start.Format("02T15"))
		}
		if got := strings.Join(slices.Concat(starts, p.Notes[1:]), " "); got != tt.want {
			t.Errorf("%sgot %q, want %q", tt.file, got, tt.want)
		}
	}

	// Do not record follows a talk's ID.
	before, _ := parse([]byte(icsFile(daily)), defaults{zone: time.UTC})
	after, _ := parse([]byte(icsFile(daily+"EXDATE:20300517", change+":20300518T070000Z")), defaults{zone: time.UTC})
	for i, talk := range after.Rooms[0].Talks {
		if talk.ID != before.Rooms[0].Talks[i+1].ID {
			t.Errorf("the talk at %v has a new ID", talk.Start)
		}
	}
}
