package program

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"shoal/internal/catalog/breaktitle"
)

// row is the content of a list's row, or of a grid's cell.
type row struct {
	id       string
	record   int // its number
	line     int
	text     string // what the preview shows
	cells    [columnCount]string
	rawTitle string // with any markup, which is part of a talk's ID
	isBreak  bool

	status              string // under a heading such as Status
	hasCancellingRemark bool   // in another column that is left out

	isRefused bool
	statement statement // about recording its talk
	asRemark  statement // what a whole record says about recording if it is no talk

	kind   rowKind // headingRow or leftOutRow if the row's place shows that it is no talk
	reason string
	err    error // why the row cannot be read
}

// block is the set of columns that describe one talk. A list, which has a row for each talk, has one
// block. A grid, which has a row for each time, has one for each room.
type block struct {
	columns  layout
	speakers []int  // the positions of all its columns of speakers
	details  []int  // the positions of the speakers and the type, where they surely belong to this room
	room     string // of a grid's column
	date     string // likewise, if the grid has several days side by side
}

// read returns the row of a whole record.
func (b block) read(rec record) row {
	current := b.readFields(rec)
	current.id, current.text = rowID(rec.number, wholeRecord), rowText(rec.cells)
	if !hasTime(current.cells[startColumn]) {
		current.asRemark = readProse(strings.Join(rec.cells, " "), "")
	}
	return current
}

func (b block) readFields(rec record) row {
	current := row{record: rec.number, line: rec.line}
	c := &current.cells
	for column, i := range b.columns {
		switch {
		case i >= len(rec.cells):
		case column == abstractColumn:
			c[column] = importAbstract(rec.cells[i])
		case column == roomColumn: // importer.add removes its markup
			c[column] = cell(rec.cells, i)
		default:
			c[column] = plainText(rec.cells[i], " ")
		}
	}
	var names []string
	for _, i := range b.speakers {
		if i < len(rec.cells) {
			names = append(names, plainText(rec.cells[i], ", "))
		}
	}
	c[speakersColumn] = cleanText(joinFilled(names, ", "))
	c[roomColumn], c[dateColumn] = cmp.Or(c[roomColumn], b.room), cmp.Or(b.date, c[dateColumn])
	if c[titleColumn] != "" {
		current.rawTitle = cell(rec.cells, b.columns[titleColumn])
	}
	current.separateTimes()
	return current
}

// rowText returns the beginning of a row's cells as one line.
func rowText(cells []string) string {
	var texts []string
	length := 0
	for _, text := range cells {
		if isFilled(text) && length < maxText {
			texts = append(texts, plainText(text, " "))
			length += len(text)
		}
	}
	return cleanText(joinFilled(texts, " · "))
}

// rowReader turns the records of a CSV file, which are its raw lines of cells, into rows. Every record
// gives at least one row. A record that holds only a day, even above the headings, becomes a row with
// only a date.
type rowReader struct {
	header
	choices    rowChoices
	isGrid     bool
	blocks     []block // those of the latest headings
	usedBlocks []block // for the reply: those of the first headings, and any extra ones of later headings
	rows       []row
	isStatus   map[int]bool        // by position
	consent    *consentReader      // for the latest headings
	examples   [maxHeadings]string // each column's first cell that is not empty
	previous   []string            // a grid's previous record
	afterDay   bool                // that record was a day
}

// readRows reads the rows of a CSV file. titleNumber is the column of a list's titles, counted from 1,
// or everyColumn for a grid.
func (im *importer) readRows(text string, h header, titleNumber int) (*rowReader, error) {
	r := &rowReader{header: h, choices: im.defaults.rows, isGrid: titleNumber == everyColumn, isStatus: h.findStatusColumns()}
	if r.isGrid {
		r.blocks = h.gridBlocks()
	} else {
		r.blocks = h.listBlocks(titleNumber - 1)
	}
	r.usedBlocks = slices.Clone(r.blocks)
	r.consent = newConsentReader(&h, r.blocks)
	source := newCSVReader(text, h.separator)
	for len(r.rows) < maxRows {
		cells, err := source.next()
		if errors.Is(err, io.EOF) {
			return r, nil
		}
		if err != nil {
			return nil, err
		}
		im.records++
		r.read(record{number: im.records, line: source.line, cells: cells})
		if r.isGrid {
			r.previous = append(r.previous[:0], cells...)
		}
	}
	return nil, errTooMany
}

// firstBlock returns the block that reads a record as a whole. A grid may have none.
func (r *rowReader) firstBlock() block {
	if len(r.blocks) == 0 {
		return block{columns: r.columns}
	}
	return r.blocks[0]
}

// read adds the rows of one record. r.line and r.cells are the line and the cells of the header.
func (r *rowReader) read(rec record) {
	afterDay := r.afterDay
	day, isDay := dayInRecord(rec.cells)
	r.afterDay = isDay
	choice := r.choices[rowID(rec.number, wholeRecord)]
	isAboveHeader := rec.line < r.line
	switch {
	case choice.includes():
		r.addChosenRow(rec, isDay)
	case rec.line == r.line, slices.Equal(rec.cells, r.cells): // the header, or a repetition of it
		r.readHeadings(rec)
	// A date above the header, as in "Last updated 2030-04-01", starts no day unless the user says so.
	case isDay && isAboveHeader && isAboutFile(rec.cells) && choice.kind != headingRow:
		r.addOther(rec, leftOutRow, reasonAboveTable)
	case isDay:
		r.addOther(rec, headingRow, reasonDay).cells[dateColumn] = day
	case isAboveHeader:
		r.addOther(rec, leftOutRow, reasonAboveTable)
	case r.isGrid && r.hasHeadings(rec.cells, afterDay):
		r.readHeadings(rec)
	case r.hasExtraCells(rec):
		current := r.firstBlock().read(rec)
		current.err = fmt.Errorf("line %d has more cells than there are headings; put quotation marks around text that contains %q",
			rec.line, r.separator)
		r.rows = append(r.rows, current)
	case r.isGrid:
		r.collectExamples(rec)
		r.addGridRow(rec)
	default:
		r.collectExamples(rec)
		r.addListRow(rec)
	}
}

// hasExtraCells reports whether a record has text to the right of the last heading.
func (r *rowReader) hasExtraCells(rec record) bool {
	return len(rec.cells) > len(r.cells) && slices.ContainsFunc(rec.cells[len(r.cells):], isFilled)
}

func (r *rowReader) collectExamples(rec record) {
	for i, text := range rec.cells[:min(len(rec.cells), maxHeadings)] {
		if r.examples[i] == "" && isFilled(text) {
			r.examples[i] = plainText(text, " ")
		}
	}
}

// addOther adds a row that is no talk and has no fields, and returns it.
func (r *rowReader) addOther(rec record, kind rowKind, reason string) *row {
	current := block{}.read(rec)
	current.kind, current.reason = kind, reason
	r.rows = append(r.rows, current)
	return &r.rows[len(r.rows)-1]
}

// addChosenRow adds a record that the user calls a talk or a break, whatever it looks like.
func (r *rowReader) addChosenRow(rec record, seemsDay bool) {
	if r.isGrid && slices.ContainsFunc(r.blocks, func(b block) bool { return b.title(rec) != "" }) {
		r.addGridRow(rec)
		return
	}
	current := r.firstBlock().read(rec)
	r.consent.read(rec, r.firstBlock(), &current)
	// The record does not follow the table's columns, so its whole text becomes the title.
	if seemsDay || countFilled(rec.cells) == 1 && !isTime(current.cells[startColumn]) {
		current.cells = [columnCount]string{titleColumn: current.text}
	}
	if current.cells[titleColumn] == "" {
		current.borrowTitle()
	}
	r.rows = append(r.rows, current)
}

// dayInRecord returns the day of a record that has nothing else. It prefers a date to "Day 2".
func dayInRecord(cells []string) (day string, ok bool) {
	for _, text := range cells {
		if !isFilled(text) {
			continue
		}
		label, isDay := dayInLabel(cleanText(text))
		if !isDay || isTime(text) {
			return "", false
		}
		if _, isDate := parseDate(label); isDate || day == "" {
			day = label
		}
	}
	return day, true
}

// hasHeadings reports whether a grid's record names the rooms again, which can differ from day to day.
func (r *rowReader) hasHeadings(cells []string, afterDay bool) bool {
	// corner is the record's cell in the column of the times. In a row of headings, it holds a day or
	// repeats the header's cell, or is empty if the day has a row of its own above.
	corner := cell(cells, r.timePosition())
	if corner == "" {
		return afterDay && timeIndex(cells) < 0
	}
	_, isDay := dayInLabel(corner)
	return isDay && !isTime(corner) || corner == cell(r.cells, r.timePosition())
}

// readHeadings reads a row of headings. If the heading of the time column names a day, that day
// starts here. In a grid, headings below the first header replace the rooms.
func (r *rowReader) readHeadings(rec record) {
	day, _ := dayInLabel(cell(rec.cells, r.timePosition()))
	r.addOther(rec, headingRow, reasonColumnNames).cells[dateColumn] = day
	if r.isGrid && rec.line > r.line && r.choices[rowID(rec.number, wholeRecord)].kind != leftOutRow {
		h := header{record: rec, columns: r.columns, roles: r.roles, isChosen: r.isChosen, tallies: r.tallies, above: r.previous}
		// In a grid of several rooms, a single heading is the day's theme and does not replace them.
		if blocks := h.gridBlocks(); len(blocks) >= min(2, len(r.blocks)) {
			r.blocks, h.cells = blocks, slices.Clone(rec.cells) // the next record overwrites them
			r.consent = newConsentReader(&h, blocks)
			r.usedBlocks = append(r.usedBlocks, blocks[min(len(blocks), len(r.usedBlocks)):]...)
		}
		// Pad the header to the width of the new headings, so that read accepts rows of that width.
		r.cells = append(r.cells, make([]string, max(0, len(rec.cells)-len(r.cells)))...)
	}
}

// addListRow adds the row of a table that has one talk in each row.
func (r *rowReader) addListRow(rec record) {
	current := r.blocks[0].read(rec)
	r.readRemarks(rec, &current)
	r.consent.read(rec, r.blocks[0], &current)
	c := &current.cells
	_, isRelativeDay := parseRelativeDay(c[dateColumn])
	isDay := isRelativeDay || namesDay(c[dateColumn])
	switch {
	case r.addsSpeakers(rec, &current): // repeat the row above with these speakers; importer.join combines them
		speakers := c[speakersColumn]
		above := &r.rows[len(r.rows)-1]
		*c, current.rawTitle = above.cells, above.rawTitle
		c[speakersColumn] = speakers
	case countFilled(rec.cells) == 1 && !isTime(c[startColumn]) && !isDay: // a subheading
		*c, current.kind = [columnCount]string{}, headingRow
		if plainWord(current.text) == "" { // a dividing line
			current.kind, current.reason = leftOutRow, reasonEmpty
		} else {
			current.reason = noteNoTime
		}
	case c[titleColumn] == "":
		current.borrowTitle()
	}
	r.rows = append(r.rows, current)
}

// addsSpeakers reports whether a list's row only names further speakers of the talk above it, as when
// the talk's other cells are merged across a row for each speaker.
func (r *rowReader) addsSpeakers(rec record, current *row) bool {
	c := &current.cells
	if len(r.rows) == 0 || c[titleColumn] != "" || c[speakersColumn] == "" || breaktitle.IsBreak(c[speakersColumn], "") {
		return false
	}
	above := &r.rows[len(r.rows)-1].cells
	mayBeSubheading := countFilled(rec.cells) == 1 && isFilled(rec.cells[0])
	if mayBeSubheading || above[titleColumn] == "" || above[speakersColumn] == "" || !hasTime(above[startColumn]) {
		return false
	}
	differs := func(field column) bool { return c[field] != "" && c[field] != above[field] }
	return !slices.ContainsFunc([]column{dateColumn, startColumn, roomColumn, kindColumn}, differs)
}

// borrowTitle fills in a missing title from another cell. If a break's title cell was merged with
// those to its left, a spreadsheet saves the text in the leftmost one, which may be the column for
// the room, the speakers or the type. Other sessions are named after their type or their speakers.
func (r *row) borrowTitle() {
	for _, c := range []column{roomColumn, speakersColumn, kindColumn} {
		if breaktitle.IsBreak(r.cells[c], "") {
			r.cells[titleColumn], r.cells[c] = r.cells[c], ""
			return
		}
	}
	title := cmp.Or(r.cells[kindColumn], r.cells[speakersColumn])
	if plainWord(title) != "" {
		r.cells[titleColumn], r.rawTitle, r.reason = title, "", reasonOtherTitle
	}
}
