package program

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/event/talks"
	"shoal/internal/testkit/assert"
)

func TestPrompt(t *testing.T) {
	// Hours from 24 on are the second day.
	at := func(clock string) time.Time {
		d, err := time.ParseDuration(strings.Replace(clock, ":", "h", 1) + "m")
		assert.NoError(t, err)
		return time.Date(2030, 5, 17, 0, 0, 0, 0, time.UTC).Add(d)
	}
	entry := func(title, start, end string, unrecorded bool) talks.Talk {
		return talks.Talk{ID: title, Title: title, Start: at(start), End: at(end), DoNotRecord: unrecorded}
	}
	day := []talks.Talk{
		entry("Maps", "9:00", "9:30", false),
		entry("Tides", "9:30", "10:00", false),
		entry("Secrets", "10:05", "10:30", true),
		entry("Radios", "10:30", "11:00", false),
		entry("Lunch", "11:00", "12:00", true),
		entry("Boats", "12:00", "12:30", false),
		entry("Knots", "13:00", "13:30", false),
		entry("Sails", "33:00", "33:30", false),
	}
	describe := func(p *Prompt) string {
		if p == nil {
			return ""
		}
		text := fmt.Sprintf("%s %s %q at %s", p.Urgency, p.Action, p.Talk.Title, p.Expected.Format("15:04"))
		if p.Until != nil {
			text += " until " + p.Until.Format("15:04")
		}
		if p.Start == nil {
			text += ", no start"
		} else if *p.Start != p.Talk.ID {
			text += ", starts " + *p.Start
		}
		if p.Skipped != nil {
			text += ", skips " + p.Skipped.Title
		}
		return text
	}
	for _, tt := range []struct {
		name    string
		presses string // entries with the time of the press; "-" is Finish talk
		paused  bool
		now     string
		want    string
	}{
		{"before the day", "", false, "8:59", ""},
		{"live after the planned start", "", false, "9:10", `normal talk "Maps" at 09:00`},
		{"nobody presses", "", false, "9:40", `normal talk "Tides" at 09:30, skips Maps`},
		{"nobody presses, and nothing is published", "", false, "10:40", `normal talk "Radios" at 10:30, skips Maps`},
		{"on time", "Maps@9:00", false, "9:29", ""},
		{"an early start does not hurry the day", "Maps@8:40", false, "9:20", ""},
		{"overdue", "Maps@9:00", false, "9:30", `normal talk "Tides" at 09:30`},
		{"late day", "Maps@9:20", false, "9:35", `low talk "Tides" at 09:50`},
		{"overdue on a late day", "Maps@9:20", false, "9:50", `normal talk "Tides" at 09:50`},
		{"very late day", "Maps@10:40", false, "11:15", `normal talk "Tides" at 11:10`},
		{"finished on a late day", "Maps@9:20 -", false, "9:40", `normal talk "Tides" at 09:50`},
		{"do not record", "Tides@9:30", false, "10:05", `high talk "Secrets" at 10:05`},
		{"do not record on a late day", "Tides@9:50", false, "10:05", `high talk "Secrets" at 10:20`},
		{"do not record was missed", "Tides@9:30", false, "10:40", `high talk "Radios" at 10:30, skips Secrets`},
		{"recording is still off", "Secrets@10:05", false, "10:31", `normal talk "Radios" at 10:30`},
		{"break", "Radios@10:30", false, "11:00", `normal break "Lunch" at 11:00 until 12:00`},
		{"break on a late day", "Radios@10:50", false, "11:05", `low break "Lunch" at 11:20 until 12:00`},
		{"break shortened to its minimum", "Radios@11:30", false, "12:01", `normal break "Lunch" at 12:00 until 12:15`},
		{"break started without its screen", "Radios@10:30 Lunch", false, "10:55", `normal break "Lunch" at 11:00 until 12:00, no start`},
		{"on a break", "Radios@10:30 Lunch", true, "11:30", ""},
		{"back early", "Radios@10:30 Lunch", false, "11:57", ""},
		{"end of the break", "Radios@10:30 Lunch", true, "12:00", `normal resume "Boats" at 12:00`},
		{"end of a late break", "Radios@11:30 Lunch", true, "12:05", `low resume "Boats" at 12:15`},
		{"talk behind the break screen", "Boats@12:00", true, "12:01", `normal resume "Boats" at 12:00, no start`},
		{"break in the middle of a talk", "Boats@12:00", true, "12:15", ""},
		{"unrecorded talk kept off the air", "Secrets@10:05", true, "10:06", ""},
		{"gap", "Boats@12:00", false, "12:30", `normal break "" at 12:30 until 13:00`},
		{"gap after Finish talk", "Boats@12:00 -", false, "12:35", `normal break "" at 12:30 until 13:00, no start`},
		{"the night is no break", "Knots@13:00", false, "13:40", ""},
		{"yesterday's talks", "", false, "32:30", ""},
		{"yesterday was late", "Knots@15:00 -", false, "33:00", `normal talk "Sails" at 09:00`},
		{"after the last talk", "Sails@33:00", false, "34:00", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := snapshot{Program: talks.Program{Talks: day, Next: &day[0]}, breaks: findBreaks(day)}
			r := room{talks: day, isPaused: tt.paused}
			for press := range strings.FieldsSeq(tt.presses) {
				title, clock, hasTime := strings.Cut(press, "@")
				if hasTime {
					r.lastStart = at(clock)
				}
				s.Now = nil
				if i := slices.IndexFunc(day, func(t talks.Talk) bool { return t.ID == title }); i >= 0 {
					s.SetCurrent(&day[i])
				}
			}
			s.skipBreaks()
			r.current, r.last = s.Now, s.lastTalk()
			if got := describe(r.prompt(at(tt.now))); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}
