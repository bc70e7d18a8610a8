package timeline

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestProposal(t *testing.T) {
	const morning = "9:00-9:45 one, 9:50-10:30 two, 10:30-11:00 three"
	for name, tt := range map[string]struct {
		program    string
		broadcasts []string
		want       string
	}{
		"nobody presses": {
			morning,
			[]string{"8:50-11:10"},
			"clock 0s: 8:50-9:00, 9:00-9:50 one, 9:50-10:30 two, 10:30-11:10 three",
		},
		"everybody presses": {morning, []string{"8:50-9:02, 9:02-10:10 one, 10:10-10:35 two, 10:35-11:00 three"}, ""},
		"the day starts late": {
			morning,
			[]string{"9:20-11:25"},
			"start 20m0s: 9:20-10:10 one, 10:10-10:50 two, 10:50-11:25 three",
		},
		"only the stream starts late": {
			morning,
			[]string{"9:20-11:02"},
			"clock 0s: 9:20-9:50 one, 9:50-10:30 two, 10:30-11:02 three",
		},
		"the clock is a day off": {
			morning,
			[]string{"40:00-42:00"},
			"start 31h0m0s: 40:00-40:50 one, 40:50-41:30 two, 41:30-42:00 three",
		},
		"the time zone is wrong": {
			morning,
			[]string{"8:00-10:05"},
			"start -1h0m0s: 8:00-8:50 one, 8:50-9:30 two, 9:30-10:05 three",
		},
		"a sound check on the day before": {"33:00-34:00 one, 34:00-35:00 two", []string{"18:00-18:10"}, ""},
		"one press is missed": {
			morning,
			[]string{"9:00-9:10, 9:10-10:45 one, 10:45-11:15 three"},
			"presses 10m0s: 9:10-10:00 one, 10:00-10:45 two",
		},
		"the first talk is chosen in advance": {
			morning,
			[]string{"8:30-11:00 one"},
			"clock 0s: 8:30-9:50 one, 9:50-10:30 two, 10:30-11:00 three",
		},
		"a talk is skipped":   {morning, []string{"9:00-9:55 one, 9:55-10:30 three"}, ""},
		"a cut is not made":   {morning, []string{"9:00-9:47 one, 9:47-10:25 ~two, 10:25-11:00 three"}, "presses 0s: 9:00-9:47 one, 9:47-10:25 two"},
		"an outage in a talk": {morning, []string{"9:00-10:00", "10:05-11:00"}, "clock 0s: 9:00-9:50 one, 9:50-10:30 two, 10:30-11:00 three"},
		"a long pause": {
			"9:00-9:45 one, 11:00-12:00 two",
			[]string{"9:00-13:00"},
			"clock 0s: 9:00-9:50 one, 9:50-11:00, 11:00-12:05 two, 12:05-13:00",
		},
		"a break and a refusal": {
			"9:00-10:00 one, 10:00-10:30 Lunch, 10:30-11:00 secret, 11:00-12:00 two",
			[]string{"9:00-12:00"},
			"clock 0s [secret]: 9:00-10:00 one, 10:00-10:30 Lunch, 10:30-11:00 secret, 11:00-12:00 two",
		},
		"the second day has no presses": {
			"9:00-10:00 one, 33:00-33:30 two, 33:30-34:00 three",
			[]string{"9:00-10:00 one, 10:00-10:01", "33:00-34:00"},
			"clock 0s: 33:00-33:30 two, 33:30-34:00 three",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRoom(t, true)
			r.plan(tt.program)
			for _, text := range tt.broadcasts {
				r.broadcast(text)
			}
			p := r.timeline().Proposal
			if got := formatProposal(p); got != tt.want {
				t.Fatalf("got  %s\nwant %s", got, tt.want)
			}
			if p == nil {
				return
			}
			r.apply(p.Parts)
			if got := formatProposal(r.timeline().Proposal); got != "" {
				t.Errorf("after applying it, the proposal is %s", got)
			}
		})
	}
}

func formatProposal(p *Proposal) string {
	if p == nil {
		return ""
	}
	var parts []string
	for _, w := range p.Parts {
		parts = append(parts, formatSlot(w.Start, w.End, w.Talk))
	}
	head := fmt.Sprint(p.Basis, " ", time.Duration(p.Shift)*time.Millisecond)
	if len(p.Unrecorded) > 0 {
		head += fmt.Sprint(" ", p.Unrecorded)
	}
	return head + ": " + strings.Join(parts, ", ")
}
