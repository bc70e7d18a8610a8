package talks

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

func TestSuspicions(t *testing.T) {
	// Each plan has talks of 30 minutes, of which R is refused; "/" is a night. Presses name a talk, or "-" for
	// the time between talks, and how long the recording ran.
	for _, tt := range []struct{ name, plan, presses, want string }{
		{"careful", "A B R C D", "A:30m B:30m R:30m C:30m D:30m", "B:end R:anywhere C:start"},
		{"a minute late", "A B R C", "A:30m B:31m R:29m C:30m", "B:end R:anywhere C:start"},
		{"started as it ends", "A B R C D", "A:30m B:58m R:2m C:30m D:30m", "B:end R:anywhere C:start"},
		{"late day", "A B C R", "A:40m B:40m C:40m R:30m", "C:end R:anywhere"},
		{"faster than the plan", "A B R C D", "A:5s B:5s R:5s C:5s D:5s", "B:end R:anywhere C:start"},
		{"no refusal", "A B C", "A:3h C:1s -:1h", ""},
		{"finished each time", "A B R C D", "B:30m -:1m R:30m -:1m C:30m -:1m D:30m", "B:end -:end R:anywhere -:start C:start"},
		{"never started", "A B R C D", "A:30m B:60m C:30m D:30m", "B:anywhere C:start"},
		{"nothing pressed after the first", "A B R C", "A:2h", "A:anywhere"},
		{"two presses forgotten", "A B R C", "A:90m C:30m", "A:anywhere C:start"},
		{"behind for the rest of the day", "A B C D R", "A:60m B:30m C:31m D:29m", "C:end D:anywhere"},
		{"ahead for the rest of the day", "A B R C D", "A:1s B:30m R:30m C:30m D:30m", "B:end R:anywhere C:anywhere D:start"},
		{"clicked through a cancelled talk", "A B R", "A:32m B:2s R:28m", "A:end B:end R:anywhere"},
		{"started out of order", "A B C D R", "A:30m R:30m B:30m C:30m", "A:end R:anywhere B:start"},
		{"started twice", "A R B C D", "A:30m R:10m B:30m C:30m R:20m D:30m", "A:end R:anywhere B:start C:end R:anywhere D:start"},
		{"next day", "A B / R C", "A:30m B:30m / R:30m C:30m", "R:anywhere C:start"},
		{"day begins later in the plan", "R A B", "B:30m", ""},
		{"nothing pressed", "A R B", "-:2h", "-:anywhere"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			first := time.Date(2030, 5, 17, 9, 0, 0, 0, time.UTC)
			p, at := plan{refused: map[string]bool{"R": true}}, first
			for id := range strings.FieldsSeq(tt.plan) {
				if id == "/" {
					at = first.AddDate(0, 0, 1)
					continue
				}
				p.talks = append(p.talks, Talk{ID: id, Start: at, End: at.Add(30 * time.Minute)})
				at = at.Add(30 * time.Minute)
			}
			var takes []take
			at = first
			for press := range strings.FieldsSeq(tt.presses) {
				if press == "/" {
					at = first.AddDate(0, 0, 1)
					continue
				}
				name, text, _ := strings.Cut(press, ":")
				length, err := time.ParseDuration(text)
				assert.NoError(t, err)
				talk := strings.Trim(name, "-")
				takes = append(takes, take{recording: name, talk: talk, refused: name == "R", start: at, end: at.Add(length)})
				at = at.Add(length)
			}
			var got []string
			for _, s := range p.suspicions(takes) {
				got = append(got, fmt.Sprintf("%s:%s", s.Recording, s.Edge))
			}
			if got := strings.Join(got, " "); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
