package report

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/event/talks"
)

func TestWithoutReplay(t *testing.T) {
	morning := time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)
	var all []talks.Talk
	for i, id := range []string{"a", "b", "refused", "c"} {
		start := morning.Add(time.Duration(i) * time.Hour)
		all = append(all, talks.Talk{ID: id, Start: start, End: start.Add(45 * time.Minute), DoNotRecord: id == "refused"})
	}
	for _, test := range []struct {
		name    string
		hours   time.Duration
		running *talks.Talk
		replays []talks.Replay
		want    string
	}{
		{name: "before the event", hours: -24},
		{name: "nobody pressed", hours: 8, replays: []talks.Replay{{}}, want: "a b c"},
		{name: "in the morning", hours: 1, want: "a"},
		{name: "a talk runs over", hours: 2, running: &all[1], replays: []talks.Replay{{Talk: "a"}}},
		{name: "skipped with a wrong clock", hours: -24, replays: []talks.Replay{{Talk: "a"}, {Talk: "c"}}, want: "b"},
	} {
		var ids []string
		program := talks.Program{Talks: all, Now: test.running}
		for _, talk := range withoutReplay(&program, test.replays, morning.Add(test.hours*time.Hour)) {
			ids = append(ids, talk.ID)
		}
		if got := strings.Join(ids, " "); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
