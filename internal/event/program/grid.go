package program

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

var (
	// roomNames are headings of a list's room column that are also names of rooms.
	roomNames = strings.Fields(`hall stage aula saal buhne scene escenario palco`)
	// remarkHeadings name the columns that are neither a room nor a title.
	remarkHeadings = strings.Fields(`id no nr number note notes comment comments remarks status link url notiz notizen bemerkung bemerkungen
		anmerkungen kommentar remarques commentaire commentaires notas comentarios observaciones commenti observacoes`)
)

// gridRole returns what a heading means in a grid, which is a table with a row for each time and a
// column for each room. It returns columnCount for a column of remarks, and false if the heading could
// be the name of a room.
func gridRole(heading string) (column, bool) {
	name, _, _ := strings.Cut(heading, "(")
	word := plainWord(name)
	switch {
	case slices.Contains(roomNames, word):
		return 0, false
	case slices.Contains(remarkHeadings, word):
		return columnCount, true
	}
	// titleColumn is tried last, so that "Name" means the speakers and "Description" the abstract.
	for c := columnCount - 1; c >= 0; c-- {
		if slices.Contains(headings[c], word) {
			return c, true
		}
	}
	return 0, false
}

// gridBlocks returns a block, the set of columns that describe one talk, for each room or day in a
// grid's headings. The row above the headings may name the days. It may also name the rooms, if the
// headings only repeat "Title" and "Speakers".
func (h *header) gridBlocks() (blocks []block) {
	timing := func(title int) layout {
		columns := layout{titleColumn: title}
		for _, c := range timingColumns {
			if h.columns.has(c) {
				columns[c] = h.columns[c]
			}
		}
		return columns
	}
	var date string
	for _, i := range h.textColumns() {
		heading, above := cell(h.cells, i), cell(h.above, i)
		if day, ok := dayInLabel(above); ok {
			date, above = day, ""
		}
		c, hasRole := gridRole(heading)
		day, isDay := dayInLabel(heading)
		switch {
		case heading == "" && i < h.timePosition(): // the rows' numbers
		case isDay:
			blocks = append(blocks, block{columns: timing(i), date: day})
		case !hasRole:
			blocks = append(blocks, block{columns: timing(i), room: heading, date: date})
		case c == titleColumn:
			blocks = append(blocks, block{columns: timing(i), room: cmp.Or(above, heading), date: date})
		case c != columnCount && len(blocks) > 0: // a detail, such as the speakers, of the room to its left
			blocks[len(blocks)-1].columns[c] = i
		}
	}
	return blocks
}

// addGridRow adds a row for each filled cell of a grid's record. If all filled cells are breaks, the
// first break is also added for the rooms with empty cells. A spreadsheet saves a break that spans
// all rooms as one filled cell and several empty ones.
func (r *rowReader) addGridRow(rec record) {
	var firstEntry *row
	hasTalk := false
	for _, b := range r.blocks {
		if title := b.title(rec); title != "" {
			current := b.read(rec)
			current.isBreak = isBreak(title, current.cells[speakersColumn]) // with its line breaks
			r.rows = append(r.rows, current)
			hasTalk = hasTalk || !current.isBreak
			firstEntry = cmp.Or(firstEntry, &current)
		}
	}
	switch {
	case firstEntry == nil && len(r.blocks) > 0: // a new day may still start here
		r.addDay(rec.line, r.blocks[0].read(rec).cells[dateColumn])
	case !hasTalk:
		for _, b := range r.blocks {
			if b.title(rec) == "" {
				current := b.read(rec)
				current.cells[titleColumn], current.isBreak = firstEntry.cells[titleColumn], true
				r.rows = append(r.rows, current)
			}
		}
	}
}

// title returns the text of a grid's cell, or nothing for a placeholder such as a dash.
func (b block) title(rec record) string {
	isContent := func(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit, unicode.So) }
	if i := b.columns[titleColumn]; i < len(rec.cells) && strings.ContainsFunc(rec.cells[i], isContent) {
		return strings.TrimSpace(rec.cells[i])
	}
	return ""
}
