package recurrence

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

var newYear = time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)

func parse(fields string) (Rule, error) {
	r := Rule{Start: "10:00", End: "11:00"}
	err := json.Unmarshal([]byte("{"+fields+"}"), &r)
	return r, err
}

// examples maps rules to their dates until February 2027, or to the invalid field.
var examples = map[string]string{
	`"repeat":"once","date":"2027-02-28"`:                  "02-28",
	`"days":[7,7],"except":["2027-02-07","2027-01-10"]`:    "01-03 01-17 01-24 01-31 02-14 02-21 02-28",
	`"repeat":"biweekly","days":[1,7],"date":"2027-01-31"`: "01-31 02-08 02-14 02-22 02-28",
	`"repeat":"biweekly","days":[3],"date":"2026-12-30"`:   "01-13 01-27 02-10 02-24",
	`"repeat":"monthly","days":[7],"weeks":[1,5]`:          "01-03 01-31 02-07",
	`"repeat":"monthly","days":[7],"weeks":[4,-1]`:         "01-24 01-31 02-28",

	`"repeat":"weekly"`:                                  "days",
	`"days":[1],"end":"24:00"`:                           "end",
	`"days":[1],"except":["tomorrow"]`:                   "except",
	`"days":[1],"date":"2027-01-04"`:                     "date",
	`"days":[1],"weeks":[1]`:                             "weeks",
	`"repeat":"once","date":"2027-02-29"`:                "date",
	`"repeat":"biweekly","days":[1],"date":"2027-01-05"`: "date",
	`"repeat":"monthly","days":[1],"weeks":[0]`:          "weeks",
}

func TestDates(t *testing.T) {
	for fields, want := range examples {
		r, err := parse(fields)
		assert.NoError(t, err)
		var got []string
		if m := r.Normalize(); m != nil {
			got = []string{m.Field}
		} else {
			for p := range r.Between(newYear, newYear.AddDate(0, 2, 0), time.UTC) {
				got = append(got, p.Start.Format("01-02"))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %s", fields, got, want)
		}
	}
}

func randomRule(random *rand.Rand) Rule {
	date := newYear.AddDate(0, 0, 1+random.IntN(21))
	times := []string{"00:00", "08:00", "20:00"}
	r := Rule{
		Days:   []int{weekday(date)},
		Start:  times[random.IntN(3)],
		End:    times[random.IntN(3)],
		Repeat: []string{Once, Weekly, Biweekly, Monthly}[random.IntN(4)],
		Except: []string{date.AddDate(0, 0, 7*random.IntN(3)).Format(time.DateOnly)},
	}
	switch r.Repeat {
	case Once, Biweekly:
		r.Date = date.Format(time.DateOnly)
	case Monthly:
		r.Weeks = []int{[]int{1, 2, 4, LastWeek}[random.IntN(4)]}
	}
	r.Normalize()
	return r
}

// overlapsAfter is Rule.Overlap by comparing the periods.
func overlapsAfter(a, b Rule, now time.Time) bool {
	// The test's rules overlap by March 2037 or never, so both lengths give the same answers.
	length := testenv.Scale(550*week, calendarCycle)
	for p := range a.Between(now, now.Add(length), now.Location()) {
		for q := range b.Between(p.Start, p.End.Add(-time.Second), now.Location()) {
			if q.End.After(now) {
				return true
			}
		}
	}
	return false
}

func TestOverlapAgreesWithPeriods(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	zone := time.FixedZone("", -8*3600)
	for range 1000 {
		a, b := randomRule(random), randomRule(random)
		for hours := 0; hours < 24*24; hours += 4 {
			now := newYear.Add(time.Duration(hours) * time.Hour).In(zone)
			want := overlapsAfter(a, b, now)
			if _, got := a.Overlap(&b, now); got != want {
				t.Errorf("%+v and %+v at %v: got %v, want %v", a, b, now, got, want)
			}
			if !want {
				break
			}
		}
	}
}

func FuzzRule(f *testing.F) {
	for fields := range examples {
		f.Add(fields)
	}
	zone, _ := Zone("America/Santiago") // its clocks change at midnight
	f.Fuzz(func(t *testing.T, fields string) {
		r, err := parse(fields)
		if err != nil || r.Normalize() != nil {
			return
		}
		var last Period
		for p := range r.Between(newYear, newYear.AddDate(1, 0, 0), zone) {
			if p.Start.Before(last.End) || p.End.Sub(p.Start) > 25*time.Hour {
				t.Fatalf("%v follows %v", p, last)
			}
			last = p
		}
	})
}
