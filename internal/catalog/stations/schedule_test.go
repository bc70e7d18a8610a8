package stations

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/assert"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

var everyDay = []int{1, 2, 3, 4, 5, 6, 7}

func TestCheckSlots(t *testing.T) {
	night := Slot{Name: "Night", Rule: recurrence.Rule{Days: []int{7}, Start: "22:00", End: "02:00"}}
	for _, tt := range []struct {
		slot Slot
		want string
	}{
		{Slot{Rule: recurrence.Rule{Days: []int{1}, Start: "02:00", End: "02:00"}}, ""},
		{Slot{Rule: recurrence.Rule{Days: everyDay, Start: "06:00", End: "22:00"}}, ""},
		{Slot{Name: "Early", Rule: recurrence.Rule{Days: []int{1}, Start: "01:59", End: "03:00"}}, `slot 1: start makes "Early" on Monday overlap "Night"`},
		{Slot{Name: "Long", Rule: recurrence.Rule{Days: []int{7}, Start: "03:00", End: "03:00"}}, `slot 1: start makes "Long" on Sunday overlap "Night"`},
		{Slot{Rule: recurrence.Rule{Days: []int{3}, Start: "6:00", End: "07:00"}}, "slot 1: start must be a time such as 18:30"},
		{Slot{Rule: recurrence.Rule{Days: []int{3}, Start: "06:00", End: "24:00"}}, "slot 1: end must be a time such as 18:30"},
	} {
		got := ""
		if err := (&Schedule{Slots: []Slot{night, tt.slot}}).CheckSlots(time.Time{}); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.slot, got, tt.want)
		}
	}
	for _, zone := range []string{"", "Local", "Mars/Olympus", "../etc/passwd", "Europe//Paris"} {
		if _, err := (&Schedule{TimeZone: zone}).Location(); err == nil {
			t.Errorf("time zone %q was accepted", zone)
		}
	}
}

func TestClockChanges(t *testing.T) {
	s := &Schedule{Slots: []Slot{
		{Name: "A", Rule: recurrence.Rule{Days: everyDay, Start: "00:00", End: "02:00"}},
		{Name: "B", Rule: recurrence.Rule{Days: everyDay, Start: "02:00", End: "02:30"}},
		{Name: "C", Rule: recurrence.Rule{Days: everyDay, Start: "02:30", End: "00:00"}},
	}}
	for _, tt := range []struct{ zone, noon, want string }{
		{"Europe/Berlin", "2027-03-27", "A 2h0m0s, B 30m0s, C 21h30m0s"},
		{"Europe/Berlin", "2027-03-28", "A 2h0m0s, C 21h0m0s"},
		{"Europe/Berlin", "2027-10-31", "A 2h0m0s, B 30m0s, C 22h30m0s"},
		{"America/New_York", "2027-11-07", "A 3h0m0s, B 30m0s, C 21h30m0s"},
		{"America/Havana", "2027-03-14", "A 1h0m0s, B 30m0s, C 21h30m0s"}, // has no midnight
		{"Australia/Lord_Howe", "2027-10-03", "A 2h0m0s, C 21h30m0s"},
		{"Europe/Berlin", "2041-01-01", "A 2h0m0s, B 30m0s, C 21h30m0s"}, // follows a leap year, by a rule instead of a table
	} {
		s.TimeZone = tt.zone
		zone, err := s.Location()
		assert.NoError(t, err)
		noon, _ := time.ParseInLocation(time.DateTime, tt.noon+" 12:00:00", zone)
		var got []string
		all := s.Between(noon.Add(-2*day), noon.Add(2*day))
		for i, a := range all {
			if i > 0 && !a.Start.Equal(all[i-1].End) || s.At(a.Start).Slot != a.Slot || s.At(a.End.Add(-time.Second)).Slot != a.Slot {
				t.Errorf("%s: %s at %v leaves a gap or overlaps", tt.zone, a.Name, a.Start)
			}
			if a.Start.Day() == noon.Day() {
				got = append(got, a.Name+" "+a.End.Sub(a.Start).String())
			}
		}
		if got := strings.Join(got, ", "); got != tt.want {
			t.Errorf("%s on %s: got %s, want %s", tt.zone, tt.noon, got, tt.want)
		}
	}
	if a := s.At(time.Unix(60, 0)); a != nil {
		t.Errorf("%s is scheduled by a clock that was never set", a.Name)
	}
}

func TestShowOverridesMusic(t *testing.T) {
	s := &Schedule{TimeZone: "UTC", Slots: []Slot{
		{Name: "Music", Rule: recurrence.Rule{Days: everyDay, Start: "00:00", End: "00:00"}},
		{Name: "Jazz", Rule: recurrence.Rule{Days: []int{2}, Start: "18:00", End: "19:00"}, Show: true},
		{Name: "Late", Rule: recurrence.Rule{Days: []int{2}, Start: "23:00", End: "01:00"}, Show: true},
	}}
	if err := s.CheckSlots(time.Time{}); err != nil || !s.NeedsUpgrade() {
		t.Errorf("error %v; needs an upgrade: %v", err, s.NeedsUpgrade())
	}
	tuesday := time.Date(2027, time.March, 2, 12, 0, 0, 0, time.UTC)
	var got []string
	for _, a := range s.Between(tuesday, tuesday.Add(day)) {
		if got = append(got, a.Name+a.Start.Format(" 15")+a.End.Format("-15")); *s.At(a.Start) != a || s.MusicAt(a.Start).Name != "Music" {
			t.Errorf("at %v: %+v", a.Start, s.At(a.Start))
		}
	}
	if got, want := strings.Join(got, ", "), "Music 00-18, Jazz 18-19, Music 19-23, Late 23-01, Music 01-00"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if s.Slots[1].End = "23:01"; s.CheckSlots(time.Time{}) == nil {
		t.Error("two shows may overlap")
	}
}

func TestPastDateDoesNotOverlap(t *testing.T) {
	s := &Schedule{TimeZone: "Europe/Paris", Slots: []Slot{
		{Name: "Music", Rule: recurrence.Rule{Days: everyDay, Start: "00:00", End: "00:00"}},
		{Name: "Special", Rule: recurrence.Rule{Repeat: recurrence.Once, Date: "2026-03-03", Start: "11:00", End: "12:00"}, Show: true},
		{Name: "Jazz", Rule: recurrence.Rule{Days: []int{2}, Start: "10:00", End: "14:00"}, Show: true},
	}}
	now := time.Date(2026, time.March, 3, 11, 0, 0, 0, time.UTC) // noon in Paris
	assert.NoError(t, s.CheckSlots(now))
	if got := s.Between(now, now); len(got) != 1 || got[0].Name != "Jazz" {
		t.Errorf("got %+v, want only Jazz", got)
	}
}
