package program

import (
	"maps"
	"slices"
	"strings"
)

// This file applies the user's choices for a table's columns, and reports what each column was used for.
// The type column is a column's meaning, or "role", such as the title. A "position" is its index, from 0.
// See header.go for lists and grids.

// roleNames are the API's names for the meanings of columns.
var roleNames = [...]string{
	titleColumn:      "title",
	dateColumn:       "date",
	startColumn:      "start",
	endDateColumn:    "end_date",
	endColumn:        "end",
	durationColumn:   "duration",
	zoneColumn:       "zone",
	allDayColumn:     "all_day",
	roomColumn:       "room",
	speakersColumn:   "speakers",
	optOutColumn:     "do_not_record",
	consentColumn:    "record",
	abstractColumn:   "abstract",
	kindColumn:       "type",
	ignoredColumn:    "ignored",
	roomTitlesColumn: "room_titles",
}

// reasonUnused is why a column is ignored if its heading is unknown or not needed.
const reasonUnused = "unused"

type tableColumn struct {
	ID      int    `json:"id" doc:"Identifies the column in the parameter columns. In the first table, it equals the number."`
	Number  int    `json:"number" doc:"Counted from 1."`
	Heading string `json:"heading"`
	Example string `json:"example" doc:"Its first cell that is not empty."`
	Role    string `json:"role" enum:"title,date,start,end_date,end,duration,zone,all_day,room,speakers,do_not_record,record,abstract,type,ignored,room_titles" doc:"room_titles: the titles of one room or day in a grid."`
	Room    string `json:"room,omitempty" doc:"The room of a grid that the column describes."`
	Reason  string `json:"reason,omitempty" doc:"Why it is ignored: chosen, files (it holds paths or URLs) or unused."`
}

// columnID returns the ID of a position in the current table.
func (im *importer) columnID(position int) int { return im.tablesRead*maxHeadings + position + 1 }

// assignRoles gives the columns that the user has explained their meanings, and sets aside those that
// hold files.
func (im *importer) assignRoles(h *header) {
	h.roles, h.isChosen = map[int]column{}, map[int]bool{}
	for i := range min(len(h.cells), maxHeadings) {
		role, isChosen := im.defaults.columns[im.columnID(i)]
		switch {
		case isChosen:
			h.roles[i], h.isChosen[i] = role, true
			maps.DeleteFunc(h.columns, func(_ column, position int) bool { return position == i })
			if role < columnCount { // the roles beyond it can have several positions, and are only in h.roles
				h.columns[role] = i
			}
		case !h.columns.uses(i) && h.holdsFiles(i):
			h.roles[i] = ignoredColumn
		}
	}
	if im.defaults.titleColumn != everyColumn && !h.hasRole(roomTitlesColumn) {
		h.findRooms()
	}
}

// findRooms recognizes the column of rooms by its content, in a list whose headings are unknown. Such
// a list would otherwise be read as a grid, with a room for each heading.
func (h *header) findRooms() {
	if h.columns.has(roomColumn) || !h.columns.has(startColumn) {
		return
	}
	// The title's heading was recognized, and not chosen by the user, so the headings are not unknown.
	if h.columns.has(titleColumn) && !h.hasRole(titleColumn) {
		return
	}
	positions := h.textColumns()
	for _, i := range positions {
		_, isKnown := h.roleAt(i)
		if !isKnown && len(positions) > 1 && h.hasFewValues(i) && h.separatesParallelRows(i) {
			h.columns[roomColumn], h.roles[i] = i, roomColumn
			return
		}
	}
}

// separatesParallelRows reports whether some neighboring rows have the same start, and always differ in
// the given column, as parallel talks do in their room. A grid has no such rows.
func (h *header) separatesParallelRows(position int) bool {
	start, found := h.columns[startColumn], false
	for i := 1; i < len(h.below); i++ {
		above, current := h.below[i-1].cells, h.below[i].cells
		if !isTime(cell(current, start)) || cell(current, start) != cell(above, start) {
			continue
		}
		first, second := cell(above, position), cell(current, position)
		if first == "" || second == "" || first == second {
			return false
		}
		found = true
	}
	return found
}

// holdsFiles reports whether most of a column's first cells are paths or URLs.
func (h *header) holdsFiles(position int) bool {
	files, filled := 0, 0
	for _, r := range h.below {
		text := cell(r.cells, position)
		if text == "" {
			continue
		}
		filled++
		if fileName.MatchString(text) {
			files++
		}
	}
	return 2*files > filled
}

// hasRole reports whether a column was assigned a certain role.
func (h *header) hasRole(role column) bool {
	return slices.Contains(slices.Collect(maps.Values(h.roles)), role)
}

// speakerPositions returns all of a list's columns of speakers, such as "Speaker 1" and "Speaker 2".
func (h *header) speakerPositions(columns layout) (positions []int) {
	for i := range min(len(h.cells), maxHeadings) {
		role, isAssigned := h.roles[i]
		word := plainWord(cell(h.cells, i))
		name := strings.TrimRight(word, "0123456789")
		isNumbered := name != word && slices.Contains(headings[speakersColumn], name)
		switch {
		case columns.has(speakersColumn) && columns[speakersColumn] == i:
			positions = append(positions, i)
		case isAssigned && role == speakersColumn, !isAssigned && isNumbered && !columns.uses(i):
			positions = append(positions, i)
		}
	}
	return positions
}

// listColumns adds the columns of a table that has been read to the reply.
func (im *importer) listColumns(r *rowReader) {
	first := len(im.TableColumns)
	for i := range min(len(r.cells), maxHeadings) {
		c := tableColumn{ID: im.columnID(i), Number: i + 1, Heading: cell(r.cells, i), Example: r.examples[i]}
		if c.Heading == "" && c.Example == "" {
			continue
		}
		role, room := r.roleOf(i)
		c.Role, c.Room = roleNames[role], room
		_, isChosen := im.defaults.columns[c.ID]
		switch {
		case role != ignoredColumn:
		case r.roles[i] != ignoredColumn: // assignRoles has not set it aside
			c.Reason = reasonUnused
		case isChosen:
			c.Reason = reasonChosen
		default:
			c.Reason = "files"
		}
		im.TableColumns = append(im.TableColumns, c)
	}
	im.askAboutUnknownColumns(r, im.TableColumns[first:])
	im.tablesRead++
}

// roleOf returns what a position was used for and, in a grid, for which room.
func (r *rowReader) roleOf(position int) (role column, room string) {
	for _, c := range timingColumns {
		if r.columns.has(c) && r.columns[c] == position {
			return c, ""
		}
	}
	for _, b := range r.usedBlocks {
		role, ok := b.roleOf(position)
		if !ok {
			continue
		}
		if role == titleColumn && r.isGrid {
			return roomTitlesColumn, b.room
		}
		return role, b.room
	}
	return ignoredColumn, ""
}

// roleOf returns what a block uses a position for, or false if it does not use it.
func (b block) roleOf(position int) (column, bool) {
	if slices.Contains(b.speakers, position) {
		return speakersColumn, true
	}
	for c, i := range b.columns {
		if i == position {
			return c, true
		}
	}
	return 0, false
}
