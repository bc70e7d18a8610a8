package program

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"shoal/internal/event/talks"
)

// defaultLength is the length of a day's last talk in a table without end times.
const defaultLength = 30 * time.Minute

// table turns the rows of a spreadsheet into talks.
type table struct {
	*importer
	monthFirst bool
	orderKnown bool              // a date in the file shows whether the day or the month comes first
	date       string            // the latest one, which also applies to the following rows without a date
	rooms      map[string]string // the first spelling of each room
}

// readTable reads a CSV file.
func (im *importer) readTable(text string) error {
	rows, columns, err := readRows(text)
	if err != nil {
		return err
	}
	if !columns.has(optOutColumn) {
		im.note(noteNoOptOut)
	}
	for i := range rows {
		rows[i].separateTimes()
	}
	t := table{importer: im, rooms: map[string]string{}}
	t.chooseDateOrder(rows)
	for _, r := range rows {
		if err := t.addRow(&r); err != nil {
			return fmt.Errorf("line %d: %w", r.line, err)
		}
	}
	for _, room := range im.Rooms {
		fillEnds(room.Talks)
	}
	return nil
}

// separateTimes splits the cells that hold a date and a time, or two times.
func (r *row) separateTimes() {
	c := &r.cells
	for _, pair := range [][2]column{{dateColumn, startColumn}, {endDateColumn, endColumn}} {
		date, clock := &c[pair[0]], &c[pair[1]]
		if d, rest, ok := cutDate(*clock); ok {
			*date, *clock = d, rest
		} else if d, rest, ok := cutDate(*date); ok {
			*date, *clock = d, cmp.Or(*clock, rest)
		}
	}
	if start, end, ok := cutRange(c[startColumn]); ok {
		c[startColumn], c[endColumn] = start, cmp.Or(c[endColumn], end)
	}
}

// chooseDateOrder follows the first date that can be read in only one way.
func (t *table) chooseDateOrder(rows []row) {
	t.monthFirst = t.defaults.monthFirst
	for _, r := range rows {
		for _, text := range []string{r.cells[dateColumn], r.cells[endDateColumn]} {
			if d, ok := parseDate(text); ok && d.swappable && max(d.day, d.month) > 12 {
				t.monthFirst, t.orderKnown = d.month > 12, true
				return
			}
		}
	}
}

func (t *table) addRow(r *row) (err error) {
	c := &r.cells
	t.date = cmp.Or(c[dateColumn], t.date)
	switch {
	case c[titleColumn] == "":
		if hasTime(c[startColumn]) {
			t.note(noteUntitled)
		}
		return nil
	case isMarked(c[allDayColumn]):
		t.note(noteAllDay)
		return nil
	case !hasTime(c[startColumn]):
		t.note(noteNoTime)
		return nil
	}
	talk := talks.Talk{
		Title:       c[titleColumn],
		Speakers:    c[speakersColumn],
		Abstract:    c[abstractColumn],
		DoNotRecord: isMarked(c[optOutColumn]) || isNo(c[consentColumn]),
	}
	if talk.Start, err = t.time(t.date, c[startColumn], c[zoneColumn]); err != nil {
		return err
	}
	if talk.End, err = t.end(r, talk.Start); err != nil {
		return err
	}
	if isAllDay(talk.Start, talk.End) {
		t.note(noteAllDay)
		return nil
	}
	if talk.Start.Hour() < 6 { // it may lack "PM", or belong to the next day
		t.note(noteNight)
	}
	return t.add(t.room(c[roomColumn]), talk)
}

// room keeps a room together if its name was typed in several ways, such as "Hall 1" and "hall1".
func (t *table) room(name string) string {
	key := strings.ToLower(norm.NFKC.String(name))
	key = strings.TrimSuffix(strings.ReplaceAll(key, " ", ""), ".")
	t.rooms[key] = cmp.Or(t.rooms[key], name)
	return t.rooms[key]
}

// hasTime distinguishes a time, even a mistyped one, from an empty cell or a remark such as "TBA".
func hasTime(cell string) bool {
	_, ok := parseClock(cell)
	return ok || strings.ContainsAny(cell, "0123456789")
}

// end returns the end of a row's talk, or the start if the row has none.
func (t *table) end(r *row, start time.Time) (time.Time, error) {
	c := &r.cells
	switch {
	case hasTime(c[endColumn]):
		end, err := t.time(cmp.Or(c[endDateColumn], t.date), c[endColumn], c[zoneColumn])
		if c[endDateColumn] == "" && start.Sub(end) > day/2 {
			end = end.AddDate(0, 0, 1) // past midnight
		}
		return end, err
	case hasTime(c[durationColumn]):
		length, err := parseLength(c[durationColumn])
		return start.Add(length), err
	}
	return start, nil
}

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
	return time.Date(date.Year(), date.Month(), date.Day(), 0, int(clock.Minutes()), 0, 0, zone), nil
}

// day returns the date in a cell, completed with the user's choices.
func (t *table) day(text string) (time.Time, error) {
	near := t.defaults.date
	d, ok := parseDate(text)
	if !ok && text != "" {
		return near, fmt.Errorf("invalid date %q; expected a form such as 2030-05-17", text)
	}
	if d.swappable && t.monthFirst {
		d.day, d.month = d.month, d.day
	}
	if d.swappable && !t.orderKnown && d.day != d.month {
		t.note(noteDateOrder)
	}
	if d.year == 0 {
		if near.IsZero() {
			return near, errors.New("the date or its year is missing; write it as 2030-05-17 under the heading Date")
		}
		t.note(noteAssumedDate)
		if text == "" {
			return near, nil
		}
		earliest := near.AddDate(0, -2, 0) // a program is rarely about the past
		d.year = earliest.Year()
		if d.month < int(earliest.Month()) {
			d.year++
		}
	}
	date := time.Date(d.year, time.Month(d.month), d.day, 0, 0, 0, 0, time.UTC)
	if date.Day() != d.day || int(date.Month()) != d.month {
		return date, fmt.Errorf("the date %q does not exist, or has day and month in another order than the other dates", text)
	}
	return date, nil
}

// fillEnds lets each of a room's talks that has no end last until the next one, if that follows soon.
func fillEnds(all []talks.Talk) {
	const maxLength = 4 * time.Hour
	sortTalks(all)
	for i := range all {
		t := &all[i]
		if t.End.After(t.Start) {
			continue
		}
		if i+1 < len(all) && all[i+1].Start.Sub(t.Start) <= maxLength {
			t.End = all[i+1].Start
		} else if end := t.Start.Add(defaultLength); plausible(end) {
			t.End = end
		}
	}
}
