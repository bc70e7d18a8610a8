package program

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"shoal/internal/catalog/breaktitle"
)

// table turns the rows of a spreadsheet into talks. See header.go for lists and grids, and account.go
// for how the reply lists each row.
type table struct {
	*importer
	monthFirst bool
	orderKnown bool                    // a date in the file shows whether the day or the month comes first
	date       string                  // the latest one, which also applies to the following rows without a date
	addedDays  int                     // how many new days the user has started since that date
	dayRecord  int                     // the record that started the latest of them
	latest     map[[2]string]time.Time // the latest row's start, by date and room
	isTurned   bool                    // the lines are not those of the file; see transpose
	firstDay   time.Time               // that of the first talk, if the file gives its date
	days       map[string]time.Time    // by their text
	dayStyle   dayStyle
	halfDays   *halfDayGuesser
	slot       row               // the latest row with a time of its own
	slotRooms  map[string]bool   // the rooms that have a talk at that time
	rooms      map[string]string // the first spelling of each room

	usualStatus string
}

// readTable reads a CSV file.
func (im *importer) readTable(text string) error {
	text = lineEndings.Replace(text)
	h, err := findHeader(text)
	if marked := markDottedDays(text, cmp.Or(h.separator, ',')); marked != text {
		text = marked
		h, err = findHeader(text)
	}
	// findHeader may return a header together with an error about a missing column.
	userCanNameColumn := im.defaults.partial || len(im.defaults.columns) > 0
	if err != nil && (!userCanNameColumn || h.columns == nil) {
		return err
	}
	// A grid with the times across the top is turned so that they run down the side. Its header must
	// then be found again.
	turned, others, isTurned := transpose(text, h)
	if isTurned {
		text = turned
		if h, err = findHeader(text); err != nil {
			return err
		}
	}
	h.tallies = tallyColumns(text, &h)
	im.assignRoles(&h)
	reader, err := im.readRows(text, h, im.chooseTitleColumn(&h))
	if err != nil {
		return err
	}
	// The reply also lists the records that are no part of a turned grid, such as its title.
	for _, rec := range others {
		im.records++
		rec.number = im.records
		reader.addOther(rec, leftOutRow, reasonAboveTable)
	}
	im.listColumns(reader)
	if reader.isGrid && !isTurned {
		im.noteGuessedRooms(reader)
	}
	rows := reader.rows
	if !h.columns.has(optOutColumn) && !h.columns.has(consentColumn) {
		im.note(noteNoOptOut)
	}
	im.hasOpenEnds = true
	return im.addTableRows(rows, isTurned)
}

// addTableRows adds the talks in a table's rows, and lists each row in the reply.
func (im *importer) addTableRows(rows []row, isTurned bool) error {
	t := table{
		importer:  im,
		days:      map[string]time.Time{},
		latest:    map[[2]string]time.Time{},
		isTurned:  isTurned,
		dayStyle:  findDayStyle(relativeDays(rows)),
		halfDays:  newHalfDayGuesser(rows),
		slotRooms: map[string]bool{},
		rooms:     map[string]string{},

		usualStatus: usualStatus(rows),
	}
	t.chooseDateOrder(rows)
	for _, r := range rows {
		if err := t.accountFor(&r); err != nil {
			return err
		}
		t.readGeneralRemark(&r)
	}
	return nil
}

// chooseTitleColumn returns the user's choice, or else a guess. If the headings leave a doubt, the reply
// lists the alternatives.
func (im *importer) chooseTitleColumn(h *header) int {
	switch {
	case h.hasRole(roomTitlesColumn):
		return everyColumn
	case h.columns.has(titleColumn) && h.hasRole(titleColumn):
		return h.columns[titleColumn] + 1
	}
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
		*clock = repairClock(*clock)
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

// accountFor lists a row in the reply, and adds its talk if it has one.
func (t *table) accountFor(r *row) error {
	line := r.line
	if t.isTurned {
		line = noLine
	}
	if err := t.beginRow(r.id, line, r.text); err != nil {
		return err
	}
	choice := t.choice()
	if r.err != nil {
		t.reserveTime(r)
		return t.reject(r.err)
	}
	// r.kind is set only if the row's place in the table shows that it is no talk, as for a heading.
	// choice.kind is what the user says the row is.
	seemsTalk := r.kind == ""
	if seemsTalk || choice.kind != leftOutRow { // a heading that the user leaves out starts no day
		t.followDay(r)
	}
	if !seemsTalk && !choice.includes() {
		t.addHeading(r)
		return nil
	}
	if choice.start != "" {
		c := &r.cells
		c[startColumn], c[endColumn], c[durationColumn] = choice.start, "", ""
	}
	// reject returns only an error that ends the import. After any other, it leaves the row out.
	if err := t.reject(t.addRow(r)); err != nil {
		return fmt.Errorf("line %d: %w", r.line, err)
	}
	t.askAboutRemarks(r)
	return nil
}

// followDay notes the day that starts in a row, which also applies to the rows below.
func (t *table) followDay(r *row) {
	if date := r.cells[dateColumn]; date != "" && date != t.date {
		t.date, t.addedDays, t.slot = date, 0, row{} // a new day inherits no time from the rows above
	}
	// The user has marked this record as the start of a day. In a grid, a record gives several rows, and
	// only the first of them counts.
	if t.defaults.newDays[r.record] && t.dayRecord != r.record {
		t.addedDays++
		t.dayRecord, t.slot = r.record, row{}
		t.ask(askRestart, t.row) // the question stays, so that its answer can be changed
	}
}

// addHeading accounts for a row that is no talk because of its place in the table.
func (t *table) addHeading(r *row) {
	if r.reason == noteNoTime {
		t.note(noteNoTime)
	}
	t.setKind(cmp.Or(t.choice().kind, r.kind), r.reason)
}

// addRow adds a row as a talk. A row without a title or a time, or for a whole day, is left out.
func (t *table) addRow(r *row) (err error) {
	c := &r.cells
	c[roomColumn] = t.room(c[roomColumn])
	t.fillMergedTime(r)
	isWanted := t.choice().includes()
	if !isWanted && t.leaveOutIfNoTalk(r) {
		return nil
	}
	if !hasTime(c[startColumn]) {
		t.leaveOut(noteNoTime)
		return nil
	}
	talk := fileTalk{
		ID:          r.rawTitle,
		Title:       c[titleColumn],
		Speakers:    c[speakersColumn],
		Abstract:    c[abstractColumn],
		DoNotRecord: r.isRefused,
		statement:   r.statement,
	}
	if talk.Start, err = t.start(r); err != nil {
		return err
	}
	if talk.End, err = t.end(r, talk.Start); err != nil {
		t.reserveSpan(r, talk.Start, talk.Start)
		return err
	}
	if isAllDay(talk.Start, talk.End) && !isWanted {
		t.leaveOut(noteAllDay)
		return nil
	}
	if talk.Start.Hour() < 6 { // it may lack "PM", or belong to the next day
		t.note(noteNight)
	}
	t.checkOrder(r, talk.Start)
	t.row.Reason = r.reason
	return t.add(c[roomColumn], talk, r.isBreak || breaktitle.IsBreakKind(c[kindColumn]))
}

// leaveOutIfNoTalk leaves out a row that is untitled, cancelled or marked as all-day, and reports
// whether it did.
func (t *table) leaveOutIfNoTalk(r *row) bool {
	c := &r.cells
	switch {
	case c[titleColumn] == "":
		t.leaveOutUntitled(r)
	case isCancellation(c[titleColumn]) || isCancellation(r.status):
		t.leaveOut(reasonCancelled)
		t.reserveTime(r)
	case isMarked(c[allDayColumn]):
		t.leaveOut(noteAllDay)
	default:
		return false
	}
	return true
}

// leaveOutUntitled accounts for a row without a title. It may still name a day, or end a break.
func (t *table) leaveOutUntitled(r *row) {
	switch hasStart := hasTime(r.cells[startColumn]); {
	case !hasStart && r.cells[dateColumn] != "" && !t.choice().excludes():
		t.setKind(headingRow, reasonDay)
	case !hasStart, r.reason == reasonEmpty:
		t.leaveOut(reasonEmpty)
	default:
		t.leaveOut(noteUntitled)
	}
	t.reserveTime(r)
}

// reserveTime keeps breaks out of the time of a row that is left out, as far as that can be read.
func (t *table) reserveTime(r *row) {
	if !hasTime(r.cells[startColumn]) {
		return
	}
	start, err := t.start(r)
	if err != nil {
		return
	}
	end, err := t.end(r, start)
	if err != nil {
		end = start
	}
	t.reserveSpan(r, start, end)
}

func (t *table) reserveSpan(r *row, start, end time.Time) {
	start, end = t.defaults.inChosenYear(start, end)
	t.reserve(plainText(r.cells[roomColumn], " "), start, end)
}

// checkOrder asks about a row without a date that starts before the previous one in its room. A new
// day may have begun under a heading that was not understood.
func (t *table) checkOrder(r *row, start time.Time) {
	if t.choice().excludes() {
		return
	}
	key := [2]string{t.date, r.cells[roomColumn]}
	if start.Before(t.latest[key]) && r.cells[dateColumn] == "" {
		clear(t.latest) // the other rooms start again too, which needs no further question
		t.ask(askRestart, t.row)
	}
	t.latest[key] = start
}

// start returns the start of a row's talk. It must see the rows in order.
func (t *table) start(r *row) (time.Time, error) {
	start, err := t.time(t.date, r.cells[startColumn], r.cells[zoneColumn])
	if err != nil {
		return start, err
	}
	dayKey := fmt.Sprint(t.date, " +", t.addedDays) // changes with each new day
	// next guesses whether a start without AM or PM, such as 1:30, means the afternoon.
	if t.halfDays.next(dayKey, r) {
		t.note(noteAfternoon)
		if !t.defaults.clock24 {
			start = addHalfDay(start)
		}
	}
	return start, nil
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
