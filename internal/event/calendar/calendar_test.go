package calendar

import (
	"testing"
	"time"

	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/assert"
)

func at(hour, minute int) time.Time {
	return time.Date(2027, time.January, 1, hour, minute, 0, 0, time.UTC)
}

// twoServices has adjacent periods on the day of at.
var twoServices = StreamCalendar{TimeZone: "UTC", Times: []recurrence.Rule{
	{Days: []int{5}, Start: "10:00", End: "11:00"},
	{Days: []int{5}, Start: "11:00", End: "12:00"},
}}

// A broadcast ends when the current period changes, so that must stay the same until its end.
func TestManualPeriod(t *testing.T) {
	for name, tt := range map[string]struct {
		start, end, wantEnd  time.Time
		skipped, unconfirmed bool
	}{
		"before a period":           {start: at(8, 50), end: at(9, 50), wantEnd: at(9, 50)},
		"extended into a period":    {start: at(8, 50), end: at(10, 5), wantEnd: at(11, 0)},
		"into a skipped period":     {start: at(8, 50), end: at(10, 5), wantEnd: at(10, 5), skipped: true},
		"on an unconfirmed clock":   {start: at(8, 50), end: at(10, 5), wantEnd: at(10, 5), unconfirmed: true},
		"in a lengthened period":    {start: at(10, 0), end: at(10, 45), wantEnd: at(11, 0)},
		"from one period into next": {start: at(10, 0), end: at(11, 15), wantEnd: at(11, 15)},
	} {
		v := view{confirmed: !tt.unconfirmed}
		v.StreamCalendar = twoServices
		v.Manual = recurrence.Period{Start: tt.start, End: tt.end}
		if tt.skipped {
			v.skip(recurrence.Period{Start: at(10, 0), End: at(11, 0)}, tt.start)
		}
		for _, now := range []time.Time{tt.start, tt.wantEnd.Add(-time.Second)} {
			v.now = now
			v.coming = v.upcoming(now)
			got, _ := v.current()
			if !got.Start.Equal(tt.start) || !got.End.Equal(tt.wantEnd) {
				t.Errorf("%s, at %v: got %v, want %v to %v", name, now, got, tt.start, tt.wantEnd)
			}
		}
	}
}

func TestPastDateDoesNotOverlap(t *testing.T) {
	c := StreamCalendar{TimeZone: "Europe/Paris", Times: []recurrence.Rule{
		{Repeat: recurrence.Once, Date: "2027-01-01", Start: "10:00", End: "11:00"},
		{Days: []int{5}, Start: "10:00", End: "11:00"},
	}}
	if c.normalize(at(9, 59)) == nil {
		t.Error("a running period may be overlapped")
	}
	assert.NoError(t, c.normalize(at(10, 0)))
}
