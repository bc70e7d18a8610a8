// Package recurrence describes periods that repeat by the calendar and the clock of a time zone. Radio
// slots and scheduled streams share it.
//
// Within the package, a date is a time.Time at midnight UTC, so that every day has 24 hours.
package recurrence

import (
	"iter"
	"slices"
	"time"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// The values of Rule.Repeat. An empty value means Weekly.
const (
	Once     = "once"
	Weekly   = "weekly"
	Biweekly = "biweekly"
	Monthly  = "monthly"
)

// LastWeek in Rule.Weeks stands for the last seven days of a month.
const LastWeek = -1

// Rule is a period of up to a day, and the dates on which it starts. Its other methods need a rule
// that Normalize has accepted.
type Rule struct {
	Days   []int    `json:"days" narrow:"id" rule:"max=7" item:"min=1,max=7" doc:"The days on which it starts, from 1 for Monday to 7 for Sunday. Required unless repeat is once."`
	Start  string   `json:"start" narrow:"id" rule:"required,max=5" doc:"HH:MM."`
	End    string   `json:"end" narrow:"id" rule:"required,max=5" doc:"HH:MM, on the next day unless it is later than start."`
	Repeat string   `json:"repeat,omitempty" narrow:"id" enum:"once,weekly,biweekly,monthly" doc:"Weekly if absent. Biweekly is every other week."`
	Date   string   `json:"date,omitempty" narrow:"id" rule:"max=10" doc:"YYYY-MM-DD: the only date for once, and the first date for biweekly."`
	Weeks  []int    `json:"weeks,omitempty" narrow:"id" rule:"max=6" item:"min=-1,max=5" doc:"For monthly: 1 to 5 for the first to the fifth such day of the month, and -1 for the last."`
	Except []string `json:"except,omitempty" narrow:"more" rule:"max=100" item:"max=10" doc:"Dates on which it does not start, as YYYY-MM-DD."`
}

// Period is one occurrence of a rule. It does not include End.
type Period struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// Contains reports whether t is within p.
func (p Period) Contains(t time.Time) bool { return !t.Before(p.Start) && t.Before(p.End) }

// IsEveryWeek reports whether r is the same in all weeks.
func (r *Rule) IsEveryWeek() bool {
	isWeekly := r.Repeat == "" // Normalize stores Weekly as ""
	return isWeekly && len(r.Except) == 0
}

// Between yields the periods that end after from and start no later than to, in order. It omits a
// period that lies wholly in the time that daylight saving skips.
func (r *Rule) Between(from, to time.Time, zone *time.Location) iter.Seq[Period] {
	return func(yield func(Period) bool) {
		start, end := r.offsets()
		// Look one day further in both directions. A period can span midnight, and when daylight
		// saving time ends, the repeated hour can belong to the day before a period's start.
		last := dateOf(to, zone).Add(day)
		for date := dateOf(from, zone).Add(-day); !date.After(last); date = date.Add(day) {
			if !r.startsOn(date) {
				continue
			}
			p := Period{Start: firstReached(date.Add(start), zone), End: firstReached(date.Add(end), zone)}
			inRange := p.End.After(p.Start) && p.End.After(from) && !p.Start.After(to)
			if inRange && !yield(p) {
				return
			}
		}
	}
}

func (r *Rule) startsOn(date time.Time) bool {
	if !slices.Contains(r.Days, weekday(date)) || !r.repeatsOn(date) {
		return false
	}
	return !slices.Contains(r.Except, date.Format(time.DateOnly))
}

func (r *Rule) repeatsOn(date time.Time) bool {
	switch r.Repeat {
	case Once:
		return date.Equal(r.firstDate())
	case Biweekly:
		first := r.firstDate()
		weeks := monday(date).Sub(monday(first)) / week
		return !date.Before(first) && weeks%2 == 0
	case Monthly:
		nth := (date.Day() + 6) / 7 // 1 for the month's first such weekday, 2 for the second, and so on
		isLast := date.Add(week).Month() != date.Month()
		return slices.Contains(r.Weeks, nth) || isLast && slices.Contains(r.Weeks, LastWeek)
	}
	return true
}

// firstDate returns r.Date, or the earliest valid date if r has none.
func (r *Rule) firstDate() time.Time {
	if date, ok := parseDate(r.Date); ok {
		return date
	}
	return time.Date(minYear, time.January, 1, 0, 0, 0, 0, time.UTC)
}

// offsets returns how long after midnight a period starts and ends, by the wall clock.
func (r *Rule) offsets() (start, end time.Duration) {
	start, _ = parseTime(r.Start)
	end, _ = parseTime(r.End)
	if end <= start {
		end += day
	}
	return start, end
}

// weekday returns 1 for Monday to 7 for Sunday.
func weekday(date time.Time) int { return (int(date.Weekday())+6)%7 + 1 }

func monday(date time.Time) time.Time { return date.AddDate(0, 0, 1-weekday(date)) }

func dateOf(t time.Time, zone *time.Location) time.Time {
	year, month, d := t.In(zone).Date()
	return time.Date(year, month, d, 0, 0, 0, 0, time.UTC)
}
