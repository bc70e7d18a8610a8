package talks

import (
	"testing"
	"time"
)

func TestRefusalOverruns(t *testing.T) {
	const minute = time.Minute
	planned := time.Date(2030, 5, 17, 10, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct{ length, late, limit time.Duration }{
		"on time":           {length: 20 * minute, limit: 30 * minute},
		"a late day":        {length: 20 * minute, late: 90 * minute, limit: 30 * minute},
		"started early":     {length: 20 * minute, late: -10 * minute, limit: 40 * minute},
		"a clock in 1970":   {length: 20 * minute, late: time.Unix(0, 0).Sub(planned), limit: 45 * minute},
		"a lightning talk":  {length: 3 * minute, limit: 8 * minute},
		"a two-hour course": {length: 120 * minute, limit: 135 * minute},
	} {
		talk, start := &Talk{Start: planned, End: planned.Add(tt.length)}, planned.Add(tt.late)
		end := start.Add(tt.limit)
		if RefusalOverruns(talk, start, end) || !RefusalOverruns(talk, start, end.Add(time.Second)) {
			t.Errorf("%s: the alert is not due after %v", name, tt.limit)
		}
	}
}

func TestAwaitsFirstPress(t *testing.T) {
	nine := time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)
	p := Program{Talks: []Talk{{Title: "Opening", Start: nine}, {Title: "Tides", Start: nine.Add(time.Hour)}}}
	for name, tt := range map[string]struct {
		sinceNine            time.Duration
		startsByItself, want bool
	}{
		"doors open":               {-time.Hour, true, true},
		"a crew begins late":       {20 * time.Minute, false, true},
		"a meeting without crew":   {2 * time.Minute, true, false},
		"the program of last week": {7 * 24 * time.Hour, false, false},
	} {
		if got := p.awaitsFirstPress(nine.Add(tt.sinceNine), tt.startsByItself); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
