package program

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"shoal/internal/catalog/breaktitle"
)

var (
	// roomNames are headings of a list's room column that are also names of rooms.
	roomNames = strings.Fields(`hall stage aula saal buhne scene escenario palco`)
	// remarkHeadings name the columns that are neither a room nor a title.
	remarkHeadings = strings.Fields(`id no nr number note notes comment comments remarks status link url notiz notizen bemerkung bemerkungen
		anmerkungen kommentar remarques commentaire commentaires notas comentarios observaciones commenti observacoes`)
)

// gridRole returns what a heading means in a grid, which is a table with a row for each time and a
// column for each room. It returns ignoredColumn for a column of remarks, and false if the heading could
// be the name of a room.
func gridRole(heading string) (column, bool) {
	name, _, _ := strings.Cut(heading, "(")
	word := plainWord(name)
	switch {
	case slices.Contains(roomNames, word):
		return 0, false
	case slices.Contains(remarkHeadings, word):
		return ignoredColumn, true
	}
	// titleColumn is tried last, so that "Name" means the speakers and "Description" the abstract.
	for c := columnCount - 1; c >= 0; c-- {
		if slices.Contains(headings[c], word) {
			return c, true
		}
	}
	return 0, false
}

// roleAt is like gridRole for a position, whose role the user may have chosen.
func (h *header) roleAt(position int) (column, bool) {
	if role, ok := h.roles[position]; ok {
		return role, role != roomTitlesColumn
	}
	return gridRole(cell(h.cells, position))
}

// splitHeading splits a heading such as "Hall speakers" or "Title (Hall)" into a room and a role.
func splitHeading(heading string) (room string, role column, ok bool) {
	const maxRoleWords = 3 // "Do not record"
	const punctuation = " -–—_:/,()[]"
	words := dateToken.FindAllStringIndex(heading, -1) // the start and end of each word or number
	for n := min(maxRoleWords, len(words)-1); n > 0; n-- {
		// Try the last n words as the role, and then the first n. These are byte offsets.
		suffixStart, prefixEnd := words[len(words)-n][0], words[n-1][1]
		if role, ok := gridRole(heading[suffixStart:]); ok && !strings.Contains(heading[suffixStart:], "(") {
			return strings.Trim(heading[:suffixStart], punctuation), role, true
		}
		if role, ok := gridRole(heading[:prefixEnd]); ok && !strings.Contains(heading[:prefixEnd], "(") {
			return strings.Trim(heading[prefixEnd:], punctuation), role, true
		}
	}
	return "", 0, false
}

// gridHeading is what a column of a grid holds.
type gridHeading struct {
	position int
	text     string
	role     column // roomTitlesColumn if the text is the name of a room or a day
}

// gridHeadings interprets the headings of a grid. A heading that combines a room and a role counts as
// such only if another one names the same room, because "Speakers' corner" is a room itself.
func (h *header) gridHeadings() (all []gridHeading) {
	positions := h.textColumns()
	mentions := map[string]int{}   // by room: how many headings name it
	hasTitles := map[string]bool{} // by room: one of them is its bare name, or names its titles
	for _, i := range positions {
		text := cell(h.cells, i)
		mentions[plainWord(text)]++
		hasTitles[plainWord(text)] = true
		if room, role, ok := splitHeading(text); ok {
			mentions[plainWord(room)]++
			hasTitles[plainWord(room)] = hasTitles[plainWord(room)] || role == titleColumn
		}
	}
	for _, i := range positions {
		g := gridHeading{position: i, text: cell(h.cells, i), role: roomTitlesColumn}
		_, isAssigned := h.roles[i]
		room, splitRole, isSplit := splitHeading(g.text)
		// The column may be one of several for a room, such as "Hall speakers" beside "Hall".
		belongsToRoom := isSplit && !isAssigned && mentions[plainWord(room)] > 1 && hasTitles[plainWord(room)]
		switch role, hasRole := h.roleAt(i); {
		case belongsToRoom && splitRole == titleColumn:
			g.text = room
		case belongsToRoom && !slices.Contains(timingColumns, splitRole):
			g.role = splitRole
		case hasRole:
			g.role = role
		case !isAssigned && h.tallies[i].holdsAnswers(): // no room has talks named "yes" and "no"
			g.role = ignoredColumn
		}
		all = append(all, g)
	}
	return all
}

// gridBlocks returns a block, the set of columns that describe one talk, for each room or day in a
// grid's headings. The row above the headings may name the days. It may also name the rooms, if the
// headings only repeat "Title" and "Speakers".
func (h *header) gridBlocks() (blocks []block) {
	var date string                        // the latest day in the row above, which also applies to the columns on its right
	var details [columnCount][]gridHeading // the columns other than titles, by role
	for _, g := range h.gridHeadings() {
		i, above := g.position, cell(h.above, g.position)
		if day, ok := dayInLabel(above); ok {
			date, above = day, ""
		}
		_, isAssigned := h.roles[i]
		day, isDay := dayInLabel(g.text)
		switch {
		case g.text == "" && i < h.timePosition() && !isAssigned: // the rows' numbers
		case isDay && g.role == roomTitlesColumn:
			blocks = append(blocks, block{columns: h.gridLayout(i), date: day})
		case g.role == roomTitlesColumn:
			blocks = append(blocks, block{columns: h.gridLayout(i), room: g.text, date: date})
		case g.role == titleColumn: // the heading is "Title", so the room's name is above it
			blocks = append(blocks, block{columns: h.gridLayout(i), room: cmp.Or(above, g.text), date: date})
		case g.role != ignoredColumn:
			details[g.role] = append(details[g.role], g)
		}
	}
	for _, ofRole := range details {
		attachDetails(blocks, ofRole)
	}
	return blocks
}

// gridLayout returns a block's first columns: its own titles, and the times that all blocks share.
func (h *header) gridLayout(title int) layout {
	columns := layout{titleColumn: title}
	for _, c := range timingColumns {
		if h.columns.has(c) {
			columns[c] = h.columns[c]
		}
	}
	return columns
}

// attachDetails gives columns of one role, such as the speakers, to their rooms. A column belongs to
// the room that its heading names. Otherwise they are paired in order if each room has one, or else
// belong to the room on their left.
func attachDetails(blocks []block, details []gridHeading) {
	for n, g := range details {
		owner := namedBlock(blocks, g)
		if owner < 0 && len(details) == len(blocks) {
			owner = n
		}
		// Text in a column of block.details shows that the room has a talk, even without a title (see
		// hasDetails). That needs a certain owner, so the guess by blockLeftOf below does not count.
		if owner >= 0 && (g.role == speakersColumn || g.role == kindColumn) {
			blocks[owner].details = append(blocks[owner].details, g.position)
		}
		if owner < 0 {
			owner = blockLeftOf(blocks, g.position)
		}
		if owner < 0 {
			continue
		}
		blocks[owner].columns[g.role] = g.position
		if g.role == speakersColumn {
			blocks[owner].speakers = append(blocks[owner].speakers, g.position)
		}
	}
}

// blockLeftOf returns the index of the nearest block whose titles are not to the right of a position,
// or -1.
func blockLeftOf(blocks []block, position int) int {
	for i, b := range slices.Backward(blocks) {
		if b.columns[titleColumn] <= position {
			return i
		}
	}
	return -1
}

// namedBlock returns the index of the block whose room a heading names, or -1. It prefers the longest
// name, and among equal names the nearest on the left.
func namedBlock(blocks []block, g gridHeading) int {
	heading, found, longest := plainWord(g.text), -1, 0
	words := " " + strings.Join(plainWords(g.text), " ") + " "
	for i, b := range blocks {
		name := plainWord(b.room)
		if name == "" || len(name) < longest || !strings.Contains(heading, name) {
			continue
		}
		isBetter := len(name) > longest || b.columns[titleColumn] < g.position
		// The spaces make the name match only as whole words, so that "Hall 1" is not found in "Hall 12".
		if isBetter && strings.Contains(words, " "+strings.Join(plainWords(b.room), " ")+" ") {
			found, longest = i, len(name)
		}
	}
	return found
}

// addGridRow adds a row for each filled cell of a grid's record. If all filled cells are breaks, the
// first break is also added for the rooms with empty cells. A spreadsheet saves a break that spans
// all rooms as one filled cell and several empty ones.
func (r *rowReader) addGridRow(rec record) {
	var firstEntry *row
	onlyBreaks := true
	for _, b := range r.blocks {
		title := b.title(rec)
		if title == "" && !b.hasDetails(rec) {
			continue
		}
		current := b.readCell(rec)
		r.consent.read(rec, b, &current)
		if title == "" {
			current.cells[titleColumn] = "" // it may be a dash
			current.borrowTitle()
		}
		// The title still has its line breaks, which separate phrases.
		current.isBreak = breaktitle.IsBreak(cmp.Or(title, current.cells[titleColumn]), current.cells[speakersColumn])
		r.rows = append(r.rows, current)
		chosen := r.choices.of(current.id).kind
		onlyBreaks = onlyBreaks && (chosen == breakRow || chosen == "" && current.isBreak)
		firstEntry = cmp.Or(firstEntry, &current)
	}
	if firstEntry != nil && onlyBreaks {
		r.spreadBreak(rec, firstEntry)
	}
	if firstEntry == nil {
		r.addUntitledRecord(rec)
	}
}

// addUntitledRecord adds a grid's record that has nothing in any room. It may still start a day or end a break.
func (r *rowReader) addUntitledRecord(rec record) {
	current := r.firstBlock().read(rec)
	c := &current.cells
	c[titleColumn], c[roomColumn] = "", ""
	times := 0
	for _, column := range timingColumns {
		if r.columns.has(column) && cell(rec.cells, r.columns[column]) != "" {
			times++
		}
	}
	switch filled := countFilled(rec.cells); {
	case filled == 1 && !isTime(c[startColumn]) && c[dateColumn] == "":
		current.kind = headingRow
	case filled == times: // the record has nothing but its times
		current.reason = reasonEmpty
	}
	r.rows = append(r.rows, current)
}

// spreadBreak adds a break for each room that has nothing in a record.
func (r *rowReader) spreadBreak(rec record, pause *row) {
	for _, b := range r.blocks {
		if b.title(rec) == "" && !b.hasDetails(rec) {
			current := b.readCell(rec)
			current.cells[titleColumn], current.rawTitle = pause.cells[titleColumn], pause.rawTitle
			current.text, current.isBreak, current.reason = pause.text, true, reasonSpread
			r.rows = append(r.rows, current)
		}
	}
}

// readCell is like read for one room of a grid.
func (b block) readCell(rec record) row {
	current := b.readFields(rec)
	c := &current.cells
	current.id = rowID(rec.number, b.columns[titleColumn]+1)
	current.text = rowText([]string{c[startColumn], c[titleColumn], c[kindColumn], c[speakersColumn]})
	return current
}

// hasDetails reports whether a record has speakers or a type for a grid's room.
func (b block) hasDetails(rec record) bool {
	hasText := func(position int) bool { return plainWord(cell(rec.cells, position)) != "" }
	return slices.ContainsFunc(b.details, hasText)
}

// title returns the text of a grid's cell, or nothing for a placeholder such as a dash.
func (b block) title(rec record) string {
	isContent := func(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit, unicode.So) }
	if i := b.columns[titleColumn]; i < len(rec.cells) && strings.ContainsFunc(rec.cells[i], isContent) {
		return strings.TrimSpace(rec.cells[i])
	}
	return ""
}
