package program

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog/breaktitle"
)

const (
	// A series is listed in full if it ends within these limits. A longer one would crowd out the talks.
	maxOccurrences, maxSeriesDays = 31, 366
	// maxListedDates limits the values of RDATE and EXDATE in a file.
	maxListedDates = 4 * maxFileTalks
)

var errTooManyDates = fmt.Errorf("the calendar has more than %d added or deleted dates", maxListedDates)

var calendarWeekdays = []string{"SU", "MO", "TU", "WE", "TH", "FR", "SA"}

// occurrenceID identifies one occurrence of a series by its original start, so that a talk keeps its ID
// when it moves or an earlier one is deleted.
func occurrenceID(e component, dateKey string) string {
	uid := e.text("UID")
	return uid[:min(len(uid), 2*maxText)] + " " + dateKey
}

// dateKey returns one spelling for all ways to write a time. A date without a time stays as it is.
func (c *calendarReader) dateKey(p property) string {
	if t, err := c.time("date", p); err == nil {
		return t.UTC().Format(calendarLayout)
	}
	return p.value
}

// findChanges collects the occurrences that were moved, edited or cancelled.
func (c *calendarReader) findChanges(events []component) {
	c.replaced, c.rescheduled = map[string]bool{}, map[string]bool{}
	for _, e := range events {
		if original, ok := e["RECURRENCE-ID"]; ok {
			original.zone = cmp.Or(original.zone, e["DTSTART"].zone)
			c.replaced[occurrenceID(e, c.dateKey(original))] = true
			if original.onward {
				c.rescheduled[e.text("UID")] = true
			}
		}
	}
}

// dates returns each value of RDATE or EXDATE. Of a period, it returns the start.
func (c component) dates(name string) (all []property) {
	for _, line := range append(c[name].repeats, c[name]) {
		for value := range strings.SplitSeq(line.value, ",") {
			if start, _, _ := strings.Cut(value, "/"); start != "" {
				all = append(all, property{value: strings.TrimSpace(start), zone: cmp.Or(line.zone, c["DTSTART"].zone)})
			}
		}
	}
	return all
}

// addSeries adds the remaining occurrences of a repeating event, or only the first of them if the series
// is long or irregular.
func (c *calendarReader) addSeries(e component, first fileTalk) error {
	starts, complete := c.seriesStarts(e, first.Start)
	if complete {
		c.spare -= len(starts)
	} else {
		c.note(noteRecurring)
		c.row.Reason = noteRecurring
	}
	skipped := map[string]bool{}
	for _, p := range e.dates("EXDATE") {
		skipped[c.dateKey(p)] = true
	}
	isSkipped := func(key string) bool { return skipped[key] || c.replaced[occurrenceID(e, key)] }
	for _, p := range starts {
		start, err := c.time("RDATE", p)
		if err != nil {
			return fmt.Errorf("%q has an %w", first.Title, err)
		}
		key := start.UTC().Format(calendarLayout)
		if isSkipped(key) || isSkipped(start.Format(calendarDateLayout)) {
			// Skipped dates have a limit for the whole file, because many series can share one UID,
			// and each then goes through the same replaced occurrences.
			c.skippedDates++
			if c.skippedDates > maxListedDates {
				return errTooManyDates
			}
			continue
		}
		skipped[key] = true // RDATE may repeat it
		t := first
		t.ID, t.Start, t.End = occurrenceID(e, key), start, start.Add(first.End.Sub(first.Start))
		if err := c.add(e.text("LOCATION"), t, breaktitle.IsBreakKind(e.text("CATEGORIES"))); err != nil {
			return err
		}
		if !complete {
			return nil
		}
	}
	if c.row.Start.IsZero() { // every date was deleted or replaced
		c.leaveOut(reasonCancelled)
	}
	return nil
}

// seriesStarts returns the starts from an event's RRULE and RDATE. complete is true if those are all
// of them, and they are few enough to be added.
func (c *calendarReader) seriesStarts(e component, first time.Time) (starts []property, complete bool) {
	starts, complete = c.expandRule(e, first)
	for _, p := range e.dates("RDATE") {
		if len(p.value) == len(calendarDateLayout) {
			p = e.startOn(p.value)
		}
		starts = append(starts, p)
	}
	// c.spare is the number of talks that the file's series may still add together.
	return starts, complete && len(starts) <= min(maxOccurrences, c.spare)
}

// startOn returns an event's valid DTSTART with another date.
func (c component) startOn(date string) property {
	p := c["DTSTART"]
	p.value = date + p.value[len(calendarDateLayout):]
	return p
}

// expandRule returns the starts that an event's RRULE produces, up to the limits for a series, and
// reports whether those are all of them. It returns only the first start if the rule is unsupported,
// or if a later event reschedules the rest of the series.
func (c *calendarReader) expandRule(e component, first time.Time) (starts []property, complete bool) {
	starts = []property{e["DTSTART"]}
	r, ok := parseRule(e.text("RRULE"), first.Weekday())
	if !ok || c.rescheduled[e.text("UID")] {
		hasNoRule := e.text("RRULE") == "" // the first start is then the only one
		return starts, hasNoRule
	}
	until, err := c.time("UNTIL", property{value: r.until, zone: e["DTSTART"].zone})
	hasUntil := err == nil
	for days := 1; days <= maxSeriesDays && len(starts) <= maxOccurrences; days++ {
		if len(starts) == r.count {
			return starts, true
		}
		if !r.includes(first.Weekday(), days) {
			continue
		}
		start := first.AddDate(0, 0, days)
		p := e.startOn(start.Format(calendarDateLayout))
		if hasUntil && until.Sub(start) < day {
			// start still has the first start's offset from UTC, which may have changed since. Near
			// the end of the series, the time is therefore resolved again in the file's zone.
			if exact, _ := c.time("DTSTART", p); exact.After(until) {
				return starts, true
			}
		}
		starts = append(starts, p)
	}
	return starts, false
}

// rule is a daily or weekly RRULE (RFC 5545, section 3.3.10).
type rule struct {
	weekly          bool
	interval, count int
	until           string
	weekdays        uint8 // a bit for each time.Weekday; 0 for all
	weekStart       int
}

// parseRule parses an RRULE whose series starts on the weekday first. It returns false unless the
// rule is valid, is daily or weekly, and has only the parts below.
func parseRule(text string, first time.Weekday) (r rule, ok bool) {
	r = rule{interval: 1, weekStart: int(time.Monday)}
	hasKnownFrequency := false
	for part := range strings.SplitSeq(strings.ToUpper(strings.Trim(text, ";")), ";") {
		switch name, value, _ := strings.Cut(part, "="); name {
		case "FREQ":
			r.weekly = value == "WEEKLY"
			hasKnownFrequency = r.weekly || value == "DAILY"
		case "INTERVAL":
			r.interval, _ = strconv.Atoi(value) // checked below
		case "COUNT":
			r.count, _ = strconv.Atoi(value) // endless if invalid
		case "UNTIL":
			r.until = value
			if len(value) == len(calendarDateLayout) {
				r.until += "T235959"
			}
		case "WKST":
			r.weekStart = slices.Index(calendarWeekdays, value)
		case "BYDAY":
			weekdays, valid := parseWeekdays(value)
			r.weekdays |= weekdays
			if !valid {
				return r, false
			}
		default:
			return r, false
		}
	}
	if r.weekly && r.weekdays == 0 {
		r.weekdays = 1 << first
	}
	return r, hasKnownFrequency && r.interval > 0 && r.weekStart >= 0
}

// parseWeekdays parses a list such as "MO,WE" into a bit for each time.Weekday.
func parseWeekdays(list string) (weekdays uint8, ok bool) {
	for name := range strings.SplitSeq(list, ",") {
		i := slices.Index(calendarWeekdays, name)
		if i < 0 {
			return weekdays, false
		}
		weekdays |= 1 << i
	}
	return weekdays, true
}

// includes reports whether the series occurs a number of days after its first day.
func (r *rule) includes(first time.Weekday, days int) bool {
	// period counts the days or weeks since the first one. Weeks begin on r.weekStart.
	period := days
	if r.weekly {
		period = (days + (int(first)-r.weekStart+7)%7) / 7
	}
	weekday := (int(first) + days) % 7
	return period%r.interval == 0 && (r.weekdays == 0 || r.weekdays&(1<<weekday) != 0)
}
