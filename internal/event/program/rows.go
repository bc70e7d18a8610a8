package program

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
)

// row is the content of a list's row, or of a grid's cell.
type row struct {
	line    int
	cells   [columnCount]string
	isBreak bool
}

// block is the set of columns that describe one talk. A list, which has a row for each talk, has one
// block. A grid, which has a row for each time, has one for each room.
type block struct {
	columns layout
	room    string // of a grid's column
	date    string // likewise, if the grid has several days side by side
}

func (b block) read(rec record) row {
	current := row{line: rec.line}
	c := &current.cells
	for column, i := range b.columns {
		if column == abstractColumn && i < len(rec.cells) {
			c[column] = importAbstract(rec.cells[i])
		} else {
			c[column] = cell(rec.cells, i)
		}
	}
	c[roomColumn], c[dateColumn] = cmp.Or(c[roomColumn], b.room), cmp.Or(b.date, c[dateColumn])
	current.separateTimes()
	return current
}

// rowReader turns the records of a CSV file, which are its raw lines of cells, into rows. A record
// that holds only a day, even above the headings, becomes a row with only a date.
type rowReader struct {
	header
	isGrid   bool
	blocks   []block
	rows     []row
	previous []string // a grid's previous record
	afterDay bool     // that record was a day
}

// readRows returns the rows of a CSV file. The title's column is counted from 1, or is everyColumn.
func readRows(text string, h header, title int) ([]row, error) {
	r := rowReader{header: h, isGrid: title == everyColumn}
	if r.isGrid {
		r.blocks = h.gridBlocks()
	} else {
		r.blocks = h.listBlocks(title - 1)
	}
	source := newCSVReader(text, h.separator)
	for count := 0; max(count, len(r.rows)) < maxRows; count++ {
		cells, err := source.next()
		if errors.Is(err, io.EOF) {
			return r.rows, nil
		}
		if err == nil {
			err = r.read(record{line: source.line, cells: cells})
		}
		if err != nil {
			return nil, err
		}
		if r.isGrid {
			r.previous = append(r.previous[:0], cells...)
		}
	}
	return nil, errTooMany
}

// read adds the rows of one record. r.line and r.cells are the line and the cells of the header.
func (r *rowReader) read(rec record) error {
	afterDay := r.afterDay
	day, isDay := dayInRecord(rec.cells)
	r.afterDay = isDay
	switch {
	case rec.line == r.line, slices.Equal(rec.cells, r.cells): // the header, or a repetition of it
		r.readHeadings(rec)
	case isDay:
		r.addDay(rec.line, day)
	case rec.line < r.line: // other text above the header is ignored
	case r.isGrid && r.hasHeadings(rec.cells, afterDay):
		r.readHeadings(rec)
	case len(rec.cells) > len(r.cells) && slices.ContainsFunc(rec.cells[len(r.cells):], isFilled):
		return fmt.Errorf("line %d has more cells than there are headings; put quotation marks around text that contains %q",
			rec.line, r.separator)
	case r.isGrid:
		r.addGridRow(rec)
	default:
		r.addListRow(rec)
	}
	return nil
}

func (r *rowReader) addDay(line int, day string) {
	current := row{line: line}
	current.cells[dateColumn] = day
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
	if day, ok := dayInLabel(cell(rec.cells, r.timePosition())); ok {
		r.addDay(rec.line, day)
	}
	if r.isGrid && rec.line > r.line {
		h := header{record: rec, columns: r.columns, above: r.previous}
		// In a grid of several rooms, a single heading is the day's theme and does not replace them.
		if blocks := h.gridBlocks(); len(blocks) >= min(2, len(r.blocks)) {
			r.blocks = blocks
		}
		// Pad the header to the width of the new headings, so that read accepts rows of that width.
		r.cells = append(r.cells, make([]string, max(0, len(rec.cells)-len(r.cells)))...)
	}
}

// addListRow adds the row of a table that has one talk in each row.
func (r *rowReader) addListRow(rec record) {
	current := r.blocks[0].read(rec)
	c := &current.cells
	_, isDayNumber := parseRelativeDay(c[dateColumn])
	isDay := isDayNumber || namesDay(c[dateColumn])
	switch {
	case countFilled(rec.cells) == 1 && !isTime(c[startColumn]) && !isDay: // a subheading
		label := cell(rec.cells, slices.IndexFunc(rec.cells, isFilled))
		if plainWord(label) == "" { // a dividing line
			return
		}
		*c = [columnCount]string{titleColumn: label}
	case c[titleColumn] == "":
		current.findMergedBreak()
	}
	r.rows = append(r.rows, current)
}

// findMergedBreak fills in the missing title of a break. If a break's title cell was merged with
// those to its left, a spreadsheet saves the text in the leftmost one, which may be the column for
// the room, the speakers or the type.
func (r *row) findMergedBreak() {
	for _, c := range []column{roomColumn, speakersColumn, kindColumn} {
		if isBreak(r.cells[c], "") {
			r.cells[titleColumn], r.cells[c] = r.cells[c], ""
			return
		}
	}
}
