package program

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"shoal/internal/event/talks"
)

// defaultLength is the length of a day's last talk in a table without end times.
const defaultLength = 30 * time.Minute

// table turns the rows of a spreadsheet into talks.
type table struct {
	*importer
	monthFirst bool
	orderKnown bool                 // a date in the file shows whether the day or the month comes first
	date       string               // the latest one, which also applies to the following rows without a date
	firstDay   time.Time            // that of the first talk, if the file gives its date
	days       map[string]time.Time // by their text
	dayStyle   dayStyle
	halfDays   *halfDayGuesser
	slot       row               // the latest row with a time of its own
	slotRooms  map[string]bool   // the rooms that have a talk at that time
	rooms      map[string]string // the first spelling of each room
}

// readTable reads a CSV file.
func (im *importer) readTable(text string) error {
	text = lineEndings.Replace(text)
	h, err := findHeader(text)
	if err != nil {
		return err
	}
	// A grid with the times across the top is turned so that they run down the side. Its header must
	// then be found again.
	if turned, ok := transpose(text, h); ok {
		text = turned
		if h, err = findHeader(text); err != nil {
			return err
		}
	}
	rows, err := readRows(text, h, im.chooseTitleColumn(&h))
	if err != nil {
		return err
	}
	if !h.columns.has(optOutColumn) && !h.columns.has(consentColumn) {
		im.note(noteNoOptOut)
	}
	im.hasOpenEnds = true
	t := table{
		importer:  im,
		days:      map[string]time.Time{},
		dayStyle:  findDayStyle(relativeDays(rows)),
		halfDays:  newHalfDayGuesser(rows),
		slotRooms: map[string]bool{},
		rooms:     map[string]string{},
	}
	t.chooseDateOrder(rows)
	for _, r := range rows {
		if err := t.addRow(&r); err != nil {
			return fmt.Errorf("line %d: %w", r.line, err)
		}
	}
	return nil
}

// chooseTitleColumn returns the user's choice, or else a guess. If the headings leave a doubt, the reply
// lists the alternatives.
func (im *importer) chooseTitleColumn(h *header) int {
	number, sure := h.guessTitleColumn()
	positions := h.textColumns()
	if choice := im.defaults.titleColumn; choice == everyColumn || slices.Contains(positions, choice-1) {
		number = choice
	}
	if !sure {
		im.TitleColumn, im.Columns = number, nil
		for _, i := range positions {
			im.Columns = append(im.Columns, importedColumn{Number: i + 1, Heading: cell(h.cells, i)})
		}
	}
	return number
}

// separateTimes splits the cells that hold a day and a time, or two times.
func (r *row) separateTimes() {
	c := &r.cells
	for _, pair := range [][2]column{{dateColumn, startColumn}, {endDateColumn, endColumn}} {
		date, clock := &c[pair[0]], &c[pair[1]]
		if d, rest, ok := cutDate(*clock); ok {
			*date, *clock = d, rest
		} else if d, rest, ok := cutDate(*date); ok {
			*date, *clock = d, cmp.Or(*clock, rest)
		}
		// Remove the words around the time, as in "from 18:00" or "18:00-".
		if strings.Contains(*clock, " ") || strings.HasSuffix(*clock, "-") {
			*clock = clockRemark.ReplaceAllString(*clock, "")
		}
	}
	if start, end, ok := cutRange(c[startColumn]); ok {
		c[startColumn], c[endColumn] = start, cmp.Or(c[endColumn], end)
	} else if _, isClock := parseClock(c[startColumn]); !isClock && isDayWithoutTime(c[startColumn]) {
		c[dateColumn], c[startColumn] = c[startColumn], ""
	}
}

// isDayWithoutTime tells "Day 2" and "18 May" from a mistyped time, such as "9.75".
func isDayWithoutTime(text string) bool {
	return !strings.Contains(text, ":") && strings.ContainsFunc(text, unicode.IsLetter) && namesDay(text)
}

// relativeDays returns the days that are not dates.
func relativeDays(rows []row) (days []relativeDay) {
	seen := map[string]bool{}
	for _, r := range rows {
		text := r.cells[dateColumn]
		if seen[text] {
			continue
		}
		seen[text] = true
		if _, isDate := parseDate(text); !isDate {
			if d, ok := parseRelativeDay(text); ok {
				days = append(days, d)
			}
		}
	}
	return days
}

// chooseDateOrder follows the first date that can be read in only one way.
func (t *table) chooseDateOrder(rows []row) {
	t.monthFirst = t.defaults.monthFirst
	for _, r := range rows {
		for _, text := range []string{r.cells[dateColumn], r.cells[endDateColumn]} {
			if d, ok := parseDate(text); ok && d.swappable && max(d.day, d.month) > 12 {
				// parseDate has put the day first. If that gives an impossible month, the order is reversed.
				t.monthFirst, t.orderKnown = d.month > 12, true
				return
			}
		}
	}
}

// addRow adds a row as a talk. A row without a title or a time, or for a whole day, is left out, but
// its date still applies to the rows below.
func (t *table) addRow(r *row) (err error) {
	c := &r.cells
	if c[dateColumn] != "" && c[dateColumn] != t.date {
		t.date, t.slot = c[dateColumn], row{} // a new day inherits no time from the rows above
	}
	c[roomColumn] = t.room(c[roomColumn])
	t.fillMergedTime(r)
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
	// next guesses whether a start without AM or PM, such as 1:30, means the afternoon.
	if t.halfDays.next(t.date, r) {
		t.note(noteAfternoon)
		if !t.defaults.clock24 {
			talk.Start = addHalfDay(talk.Start)
		}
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
	return t.add(c[roomColumn], talk, r.isBreak || isBreakKind(c[kindColumn]))
}

// fillMergedTime copies the time from the rows above into a row that has none, if the row's room has
// no talk at that time yet. A spreadsheet saves a time cell that is merged across several rows only
// in the first of them. If the row has its own time, it becomes t.slot, the row to copy from.
func (t *table) fillMergedTime(r *row) {
	c, above := &r.cells, &t.slot.cells
	switch room := c[roomColumn]; {
	case c[startColumn] != "":
		if r.line != t.slot.line { // a grid's line has several rooms
			clear(t.slotRooms)
		}
		t.slot = *r
	case c[titleColumn] != "" && room != "" && !t.slotRooms[room] && hasTime(above[startColumn]):
		t.note(noteMergedTime)
		c[startColumn], c[zoneColumn] = above[startColumn], cmp.Or(c[zoneColumn], above[zoneColumn])
		if c[endColumn] == "" && c[durationColumn] == "" {
			c[endDateColumn], c[endColumn], c[durationColumn] = above[endDateColumn], above[endColumn], above[durationColumn]
		}
	}
	t.slotRooms[c[roomColumn]] = true
}

// addHalfDay adds twelve hours on the clock, also on a day when that is set forward or back.
func addHalfDay(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour()+12, t.Minute(), 0, 0, t.Location())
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
		if endsInAfternoon(c[endColumn], start, end) {
			t.note(noteAfternoon)
			end = addHalfDay(end)
		} else if c[endDateColumn] == "" && start.Sub(end) > day/2 {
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
func (t *table) day(text string) (date time.Time, err error) {
	if date, ok := t.days[text]; ok {
		return date, nil
	}
	if d, ok := parseDate(text); ok || text == "" {
		date, err = t.completeDate(d, text)
		// If the table's first day is a date, later days such as "Day 2" count from it.
		if text != "" && len(t.days) == 0 {
			t.firstDay = date
		}
	} else {
		date, err = t.relativeDate(text)
	}
	t.days[text] = date
	return date, err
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
	near := t.defaults.date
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
	// time.Date turns a date that does not exist, such as 31 April, into a later one.
	if date.Day() != d.day || int(date.Month()) != d.month {
		return date, fmt.Errorf("the date %q does not exist, or has day and month in another order than the other dates", text)
	}
	return date, nil
}

// fillEnds sets the missing ends of a room's sorted talks. Such a talk lasts until the next one if
// that starts within maxLength, and otherwise for defaultLength.
func fillEnds(all []talks.Talk) {
	const maxLength = 4 * time.Hour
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
