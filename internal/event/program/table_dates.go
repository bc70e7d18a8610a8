package program

import (
	"errors"
	"fmt"
	"time"
)

// time returns the moment that a row's cells for the date, the time of day and the zone describe.
func (t *table) time(dateText, clockText, zoneName string) (time.Time, error) {
	date, err := t.day(dateText)
	if err != nil {
		return date, err
	}
	local, zone := cutOffset(clockText)
	clock, ok := parseClock(local)
	if !ok {
		return date, fmt.Errorf("invalid time %q; expected a form such as 14:30 or 2:30 PM", clockText)
	}
	if zone == nil {
		zone = t.zone(zoneName)
	}
	return time.Date(date.Year(), date.Month(), date.Day()+t.addedDays, 0, int(clock.Minutes()), 0, 0, zone), nil
}

// day returns the date in a cell, completed with the user's choices.
func (t *table) day(text string) (date time.Time, err error) {
	if date, ok := t.days[text]; ok {
		return date, nil
	}
	if d, ok := parseDate(text); ok || text == "" {
		date, err = t.completeDate(d, text)
		// If the table's first day is a date, later days such as "Day 2" count from it.
		if err == nil && text != "" && len(t.days) == 0 {
			t.firstDay = date
		}
	} else {
		date, err = t.relativeDate(text)
	}
	if err != nil {
		return date, err
	}
	t.days[text] = date
	return date, nil
}

// relativeDate returns the date of a weekday or a day's number.
func (t *table) relativeDate(text string) (time.Time, error) {
	first := t.firstDay
	if first.IsZero() {
		first = t.defaults.date
		t.note(noteAssumedDate)
	}
	d, ok := parseRelativeDay(text)
	if ok && first.IsZero() {
		return first, fmt.Errorf("invalid date %q, unless you choose the event's first day", text)
	}
	date, exists := t.dayStyle.resolve(d, first)
	if !ok || !exists {
		return first, fmt.Errorf("invalid date %q; expected a form such as 2030-05-17, Friday or Day 1", text)
	}
	return date, nil
}

// completeDate turns the parsed date d into a day, in the table's order of day and month. It takes a
// missing year, or the whole date if text is empty, from the first day that the user has chosen.
func (t *table) completeDate(d writtenDate, text string) (time.Time, error) {
	chosenDay := t.defaults.date
	if d.swappable && t.monthFirst {
		d.day, d.month = d.month, d.day
	}
	if d.swappable && !t.orderKnown && d.day != d.month {
		t.note(noteDateOrder)
	}
	if d.year == 0 {
		if chosenDay.IsZero() {
			return chosenDay, errors.New("the date or its year is missing; write it as 2030-05-17 under the heading Date")
		}
		t.note(noteAssumedDate)
		if text == "" {
			return chosenDay, nil
		}
		// Choose the year that puts the date within the twelve months from earliest on.
		earliest := chosenDay.AddDate(0, -2, 0) // a program is rarely about the past
		d.year = earliest.Year()
		if d.month < int(earliest.Month()) {
			d.year++
		}
	}
	date := time.Date(d.year, time.Month(d.month), d.day, 0, 0, 0, 0, time.UTC)
	// time.Date turns a date that does not exist, such as 31 April, into a later one.
	if date.Day() != d.day || int(date.Month()) != d.month {
		return date, fmt.Errorf("the date %q does not exist, or has day and month in another order than the other dates", text)
	}
	return date, nil
}
