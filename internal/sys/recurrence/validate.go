package recurrence

import (
	"slices"
	"time"
)

const (
	minYear = 2000
	maxYear = 2099
	// calendarCycle is the time after which dates fall on the same weekdays again: 28 years.
	calendarCycle = 1461 * week

	invalidTime = "must be a time such as 18:30"
	invalidDate = "must be a date such as 2027-12-24, in the years 2000 to 2099"
)

// Mistake describes an invalid field of a Rule.
type Mistake struct {
	Field string // its JSON name
	Text  string // shown after that name
}

// Normalize sorts a rule's lists and fills in what is implied. It returns the first mistake, or nil.
// It does not check the limits in the struct tags.
func (r *Rule) Normalize() *Mistake {
	if _, ok := parseTime(r.Start); !ok {
		return &Mistake{Field: "start", Text: invalidTime}
	}
	if _, ok := parseTime(r.End); !ok {
		return &Mistake{Field: "end", Text: invalidTime}
	}
	for _, text := range r.Except {
		if _, ok := parseDate(text); !ok {
			return &Mistake{Field: "except", Text: invalidDate}
		}
	}
	switch r.Repeat {
	case Weekly:
		r.Repeat = "" // weekly is the default, and is stored as the empty value
	case Once:
		r.Days = []int{weekday(r.firstDate())}
	}
	r.Days = slices.Compact(slices.Sorted(slices.Values(r.Days)))
	r.Weeks = slices.Compact(slices.Sorted(slices.Values(r.Weeks)))
	r.Except = slices.Compact(slices.Sorted(slices.Values(r.Except)))
	return r.checkRepeat()
}

// checkRepeat checks that Days, Date and Weeks suit the kind of repetition.
func (r *Rule) checkRepeat() *Mistake {
	date, hasDate := parseDate(r.Date)
	needsDate := r.Repeat == Once || r.Repeat == Biweekly
	switch {
	case len(r.Days) == 0:
		return &Mistake{Field: "days", Text: "must have at least one day"}
	case needsDate && !hasDate:
		return &Mistake{Field: "date", Text: invalidDate}
	case needsDate && !slices.Contains(r.Days, weekday(date)):
		return &Mistake{Field: "date", Text: "must fall on one of the chosen days"}
	case !needsDate && r.Date != "":
		return &Mistake{Field: "date", Text: "can be set only if repeat is once or biweekly"}
	case r.Repeat == Monthly && (len(r.Weeks) == 0 || slices.Contains(r.Weeks, 0)):
		return &Mistake{Field: "weeks", Text: "must list weeks from 1 to 5, or -1 for the last"}
	case r.Repeat != Monthly && len(r.Weeks) > 0:
		return &Mistake{Field: "weeks", Text: "can be set only if repeat is monthly"}
	}
	return nil
}

// Overlap reports whether a period of r overlaps one of another rule now or later, and on which day
// that period of r starts. The time now must be in the rules' zone.
func (r *Rule) Overlap(other *Rule, now time.Time) (time.Weekday, bool) {
	start, end := r.offsets()
	otherStart, otherEnd := other.offsets()
	_, zoneOffset := now.Zone()
	// Dates in this package are midnights in UTC, so express the local time as if it were UTC.
	localNow := now.Add(time.Duration(zoneOffset) * time.Second)
	today := dateOf(now, now.Location())
	first, last := r.searchRange(other, today)
	// The other period can start on the day before, the same day or the day after. shift is the
	// difference between its date and that of r's period.
	for shift := -day; shift <= day; shift += day {
		if otherStart+shift >= end || otherEnd+shift <= start { // the times of day do not overlap
			continue
		}
		overlapEnd := min(end, otherEnd+shift) // counted from midnight
		// overlapsOn reports whether r has a period on a date whose overlap has not ended yet.
		overlapsOn := func(date time.Time) bool {
			return date.Add(overlapEnd).After(localNow) && r.startsOn(date) && other.startsOn(date.Add(shift))
		}
		for _, d := range r.Days {
			// Visit this weekday in every week, starting in the week of the day before first,
			// because a period that starts on that day can run past midnight.
			date := monday(first.Add(-day)).AddDate(0, 0, d-1)
			if !slices.Contains(other.Days, weekday(date.Add(shift))) {
				continue
			}
			for ; !date.After(last); date = date.Add(week) {
				if overlapsOn(date) {
					return date.Weekday(), true
				}
			}
		}
	}
	return 0, false
}

// searchRange returns the dates between which Overlap searches, from the first on which both rules
// apply. One calendar cycle covers every combination of dates and weekdays. A rule that runs once needs
// only the days around its date.
func (r *Rule) searchRange(other *Rule, today time.Time) (first, last time.Time) {
	first = slices.MaxFunc([]time.Time{today, r.firstDate(), other.firstDate()}, time.Time.Compare)
	if r.Repeat == Once || other.Repeat == Once {
		return first, first.Add(day)
	}
	return first, first.Add(calendarCycle)
}

func parseDate(text string) (date time.Time, ok bool) {
	date, err := time.Parse(time.DateOnly, text)
	return date, err == nil && date.Year() >= minYear && date.Year() <= maxYear
}

func parseTime(text string) (sinceMidnight time.Duration, ok bool) {
	t, err := time.Parse("15:04", text)
	return time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute, err == nil && len(text) == len("15:04")
}
