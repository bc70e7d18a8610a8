package program

import (
	"os"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestEventNameOfFile(t *testing.T) {
	schedule, err := os.ReadFile("testdata/pretalx.xml")
	assert.NoError(t, err)
	calendar := func(line string) string {
		return "BEGIN:VCALENDAR\n" + line + "\nBEGIN:VEVENT\nSUMMARY:Tides\nDTSTART:20300517T090000Z\nEND:VEVENT\nEND:VCALENDAR\n"
	}
	choices, err := (&importQuery{TimeZone: "UTC"}).defaults(time.Now())
	assert.NoError(t, err)
	for file, want := range map[string]string{
		string(schedule):                          "Demo days",
		calendar(`X-WR-CALNAME:Boats\, maps`):     "Boats, maps",
		calendar("NAME;LANGUAGE=en:Boat Days"):    "Boat Days",
		calendar("X-WR-CALNAME:ada@example.org"):  "",
		"Date,Start,Title\n2030-05-17,9:00,Tides": "",
	} {
		imported, err := parse([]byte(file), choices)
		assert.NoError(t, err)
		if imported.EventName != want {
			t.Errorf("%.60q: got %q, want %q", file, imported.EventName, want)
		}
	}
}
