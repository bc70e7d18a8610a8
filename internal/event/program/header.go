package program

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/internal/catalog/breaktitle"
)

// This file finds the headings of a program's CSV file, and guesses its shape. In a list, each row is
// one talk, and one column holds the titles. In a grid, each row is a time, and each room has its own
// column of titles. A position is the index of a column, counted from 0.

const (
	maxTitleRows  = 30 // above the headings
	maxSampleRows = 2 * maxTitleRows
	// everyColumn is the choice of a title column that makes a table a grid.
	everyColumn = -1
)

// record is a row of a CSV file that is not empty.
type record struct {
	number int // among the records of all files in an archive, counted from 1; 0 in a sample
	line   int
	cells  []string
}

// header is the row that names a table's columns. Its line is 0 if the table has none.
type header struct {
	record
	separator rune
	columns   layout
	roles     map[int]column // by position, where the user or the content has overruled the heading
	isChosen  map[int]bool   // by position: the user has chosen its role
	tallies   *[maxHeadings]tally
	above     []string // the previous row
	below     []record // the first rows of talks
}

// findHeader tries each separator on the first rows, and returns the row in which the most headings
// are recognized. If no row has headings for both a title and a time, it guesses the header among the
// rows above the first cell that holds a time. If a heading is missing, it returns the best row
// together with the error.
func findHeader(text string) (header, error) {
	// best has headings for a title and a time, guessed was chosen by the content of the rows below,
	// and partial has too few known headings and serves only for the error message.
	var best, guessed, partial header
	for _, separator := range ",;\t|" {
		sample := readSample(text, separator)
		for i := range sample[:min(len(sample), maxTitleRows)] {
			h := newHeader(sample, i, separator)
			if h.columns.isComplete() && len(h.columns) > len(best.columns) {
				best = h
			} else if len(h.cells) > 1 && len(h.columns) > len(partial.columns) {
				partial = h
			}
		}
		if h, ok := guessHeader(sample, separator); ok && len(h.cells) > len(guessed.cells) {
			guessed = h
		}
	}
	switch {
	case best.columns != nil:
		best.findTimes()
		return best, nil
	case guessed.columns != nil:
		return guessed, nil
	case partial.columns.has(titleColumn):
		return partial, fmt.Errorf("line %d: no column has the heading Start", partial.line)
	case len(partial.columns) > 1:
		return partial, fmt.Errorf("line %d: no column has the heading Title", partial.line)
	}
	return best, errFormat
}

// readSample returns the first rows of a file.
func readSample(text string, separator rune) (sample []record) {
	r := newCSVReader(text[:min(len(text), maxRowBytes)], separator)
	for range maxSampleRows {
		cells, err := r.next()
		if err != nil {
			break
		}
		sample = append(sample, record{line: r.line, cells: slices.Clone(cells)})
	}
	return sample
}

func newHeader(sample []record, i int, separator rune) header {
	h := header{record: sample[i], separator: separator, columns: findColumns(sample[i].cells), below: sample[i+1:]}
	if i > 0 {
		h.above = sample[i-1].cells
	}
	return h
}

// guessHeader chooses a header among the rows above the first one that holds a time. It prefers a row
// with a heading for the start time, and then the row with the most filled cells. It reports whether
// the result has rows below it, and a column for the start or the date.
func guessHeader(sample []record, separator rune) (h header, ok bool) {
	// first is the index of the first row that has a time and another cell, or -1.
	first := slices.IndexFunc(sample, func(r record) bool { return countFilled(r.cells) > 1 && timeIndex(r.cells) >= 0 })
	hasTimeRow := first >= 0
	bestScore := 0
	for i := range sample[:min(len(sample), maxTitleRows)] {
		if hasTimeRow && i >= first {
			break
		}
		candidate := newHeader(sample, i, separator)
		score := candidate.headerScore(hasTimeRow)
		if score > bestScore {
			h, bestScore = candidate, score
		}
	}
	// No row qualifies, so the table gets empty headings, as many as its widest row has cells.
	if bestScore == 0 && hasTimeRow {
		h = header{separator: separator, columns: layout{}, below: sample[first:]}
		for _, r := range h.below {
			h.cells = append(h.cells, make([]string, max(0, len(r.cells)-len(h.cells)))...)
		}
	}
	h.findTimes()
	return h, len(h.below) > 0 && (h.columns.has(startColumn) || h.columns.has(dateColumn))
}

// headerScore rates a row as a header, or returns 0 if it cannot be one. aboveTime says that a later
// row holds a time.
func (h *header) headerScore(aboveTime bool) int {
	filled := countFilled(h.cells)
	switch {
	case filled < 2:
		return 0
	case h.columns.has(startColumn):
		return filled + maxHeadings // outweighs the number of cells
	case aboveTime:
		return filled
	}
	return 0
}

func countFilled(cells []string) (count int) {
	for _, cell := range cells {
		if isFilled(cell) {
			count++
		}
	}
	return count
}

// cell returns a row's cell, which a short row may lack.
func cell(cells []string, i int) string {
	if i < 0 || i >= len(cells) {
		return ""
	}
	return cleanText(cells[i])
}

// timeIndex returns the position of a row's first time, or -1.
func timeIndex(cells []string) int {
	return slices.IndexFunc(cells[:min(len(cells), maxHeadings)], isTime)
}

// isTime reports whether a cell is a time or a range, and not just a number.
func isTime(text string) bool {
	if len(text) > maxDateBytes || !strings.ContainsAny(text, "0123456789") {
		return false
	}
	var r row
	r.cells[startColumn] = cleanText(text)
	r.separateTimes()
	local, _ := cutOffset(r.cells[startColumn])
	_, ok := parseClock(local)
	isRange := r.cells[endColumn] != ""
	hasOtherCharacters := strings.Trim(local, "0123456789.") != "" // as in 9:30 or 9 AM
	hasInnerDot := strings.Contains(strings.Trim(local, "."), ".") // as in 9.30
	return ok && (isRange || hasOtherCharacters || hasInnerDot)
}

// findTimes recognizes the columns of the start, the end and the day by their content, if their headings
// are unknown.
func (h *header) findTimes() {
	i := slices.IndexFunc(h.below, func(r record) bool { return timeIndex(r.cells) >= 0 })
	if i < 0 {
		return
	}
	cells := h.below[i].cells
	start := timeIndex(cells)
	// claim gives a position the meaning c if its content fits, and neither is assigned yet.
	claim := func(c column, position int, fits bool) {
		if fits && !h.columns.has(c) && position < len(h.cells) && !h.columns.uses(position) {
			h.columns[c] = position
		}
	}
	if date, ok := h.columns[dateColumn]; ok && date == start && !h.columns.has(startColumn) {
		if _, _, hasDate := cutDate(cell(cells, date)); !hasDate { // the heading was "Day 1" or the like
			delete(h.columns, dateColumn)
		}
	}
	claim(startColumn, start, true)
	// In a table without a known title column, the cell after the start may be the end, and the cell
	// before it may be the day.
	if position, ok := h.columns[startColumn]; ok && position == start && !h.columns.has(titleColumn) {
		claim(endColumn, start+1, isTime(cell(cells, start+1)))
		claim(dateColumn, start-1, namesDay(cell(cells, start-1)))
	}
}

// textColumns returns the positions of the columns that are not about time, and could hold titles.
func (h *header) textColumns() (positions []int) {
	for i := range min(len(h.cells), maxHeadings) {
		isTiming := slices.ContainsFunc(timingColumns, func(c column) bool { return h.columns.has(c) && h.columns[c] == i })
		if !isTiming && h.roles[i] != ignoredColumn && (isFilled(h.cells[i]) || h.textLength(i) > 0) {
			positions = append(positions, i)
		}
	}
	return positions
}

// timePosition returns the position of the start, or else of the date, or -1.
func (h *header) timePosition() int {
	if position, ok := h.columns[startColumn]; ok {
		return position
	}
	if position, ok := h.columns[dateColumn]; ok {
		return position
	}
	return -1
}

func (h *header) textLength(position int) (length int) {
	for _, r := range h.below {
		length += len(cell(r.cells, position))
	}
	return length
}

// hasFewValues reports whether a column's cells occur twice or more on average.
func (h *header) hasFewValues(position int) bool {
	var values []string
	for _, r := range h.below {
		if value := cell(r.cells, position); value != "" && !breaktitle.IsBreak(value, "") {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	count := len(values)
	return count > 0 && 2*len(slices.Compact(values)) <= count
}

// guessTitleColumn returns the number of the column with the titles, counted from 1, or everyColumn
// for a grid. sure is true only if a heading names the titles, and the table is clearly a list or has
// no unknown headings, which could be rooms.
func (h *header) guessTitleColumn() (number int, sure bool) {
	positions := h.textColumns()
	counts, unknown := h.countRoles(positions)
	// A grid repeats headings: "Speakers" beside each room's name, or "Title" below each. A list has
	// a row for each talk, and so has one column for the speakers or the room.
	repeatsSpeakers := counts[speakersColumn] > 1 && len(unknown) > 1 && counts[titleColumn] == 0
	repeatsHeadings := repeatsSpeakers || h.repeatsTitle()
	isList := counts[speakersColumn] > 0 || counts[roomColumn] > 0
	title, hasTitle := h.columns[titleColumn]
	switch {
	case repeatsHeadings:
		return everyColumn, false
	case hasTitle:
		return title + 1, isList || len(unknown) == 0
	case !isList && len(unknown) > 0: // the unknown headings may be rooms
		return everyColumn, false
	case len(positions) == 0:
		return everyColumn, false
	case len(unknown) == 0 && counts[speakersColumn] > 0: // the speakers' names serve as titles
		return h.columns[speakersColumn] + 1, false
	}
	candidates := unknown
	if len(candidates) == 0 {
		candidates = positions
	}
	// The candidate with the most text is the likeliest to hold titles.
	longest := slices.MaxFunc(candidates, func(a, b int) int { return h.textLength(a) - h.textLength(b) })
	return longest + 1, false
}

// countRoles counts the columns at the given positions by their role. unknown lists the positions
// whose headings are not recognized.
func (h *header) countRoles(positions []int) (counts map[column]int, unknown []int) {
	counts = map[column]int{}
	for _, i := range positions {
		role, hasRole := h.roleAt(i)
		hasRoomHeading := h.columns.has(roomColumn) && h.columns[roomColumn] == i
		switch {
		case hasRole:
			counts[role]++
		case hasRoomHeading && h.hasFewValues(i): // "Stage" above the stages' names
			counts[roomColumn]++
		case isFilled(h.cells[i]):
			unknown = append(unknown, i)
		}
	}
	return counts, unknown
}

// repeatsTitle reports whether the title's heading appears once for each room in the row above.
func (h *header) repeatsTitle() bool {
	title, ok := h.columns[titleColumn]
	return ok && countFilled(h.above) > 1 && slices.Contains(h.cells[title+1:], h.cells[title])
}

// listBlocks returns the one block of a table that has a row for each talk.
func (h *header) listBlocks(title int) []block {
	columns := maps.Clone(h.columns)
	maps.DeleteFunc(columns, func(_ column, position int) bool { return position == title })
	columns[titleColumn] = title
	return []block{{columns: columns, speakers: h.speakerPositions(columns)}}
}
