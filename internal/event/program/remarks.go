package program

import (
	"slices"
	"strings"
	"unicode"

	"shoal/internal/catalog/breaktitle"
)

// This file asks about the cells and columns of a file that say something which the import does not use.

var (
	// cancellations are words for a talk that does not take place, in the form that plainWord returns.
	// A phrase of two words is written as one, as "fällt aus" is in "falltaus".
	cancellations = strings.Fields(`cancelled canceled postponed withdrawn entfallt entfallen falltaus abgesagt verschoben gestrichen
		annule annulee reporte reportee cancelado cancelada aplazado aplazada suspendido suspendida
		annullato annullata rinviato rinviata adiado adiada`)
	statusHeadings = strings.Fields(`status state statut etat estado stato situacao`)
)

func isCancellation(text string) bool { return slices.Contains(cancellations, plainWord(text)) }

func mentionsCancellation(text string) bool {
	words := plainWords(text[:min(len(text), maxText)])
	for i, word := range words {
		if slices.Contains(cancellations, word) || i > 0 && slices.Contains(cancellations, words[i-1]+word) {
			return true
		}
	}
	return false
}

// readRemarks notes what the cells of a list's record say besides the talk's fields.
func (r *rowReader) readRemarks(rec record, current *row) {
	for i, text := range rec.cells[:min(len(rec.cells), maxHeadings)] {
		switch {
		case !isFilled(text), r.blocks[0].columns.uses(i): // empty, or one of the talk's fields
		case r.isStatus[i]:
			current.status = cleanText(text)
		case mentionsCancellation(text):
			current.hasCancellingRemark = true
		}
	}
}

// findStatusColumns returns the positions of the columns with a heading such as Status.
func (h *header) findStatusColumns() map[int]bool {
	found := map[int]bool{}
	for i := range min(len(h.cells), maxHeadings) {
		found[i] = slices.Contains(statusHeadings, plainWord(cell(h.cells, i)))
	}
	return found
}

// usualStatus returns the status of most talks, as plainWord returns it. Among equally frequent ones,
// it is the first to reach that count.
func usualStatus(rows []row) (usual string) {
	counts := map[string]int{}
	for _, r := range rows {
		if r.kind != "" || breaktitle.IsBreak(r.cells[titleColumn], r.cells[speakersColumn]) { // a row with a kind is no talk
			continue
		}
		status := plainWord(r.status)
		counts[status]++
		if counts[status] > counts[usual] {
			usual = status
		}
	}
	return usual
}

// askAboutRemarks asks about the current row, which has become a talk or a break. A status that differs
// from the usual one may be a cancellation in any language.
func (t *table) askAboutRemarks(r *row) {
	c := &r.cells
	if len(t.row.Talks) == 0 {
		return
	}
	hasOtherStatus := r.status != "" && plainWord(r.status) != t.usualStatus
	isMentioned := slices.ContainsFunc([]string{c[roomColumn], c[speakersColumn], c[kindColumn], r.status}, mentionsCancellation)
	if hasOtherStatus || isMentioned || r.hasCancellingRemark || isCancellation(c[abstractColumn]) {
		t.ask(askCancelled, t.row)
	}
}

// askAboutUnknownColumns asks about the unknown headings of a list in which no speakers were found.
// columns is the list's part of the reply.
func (im *importer) askAboutUnknownColumns(r *rowReader, columns []tableColumn) {
	if r.isGrid || len(r.blocks[0].speakers) > 0 {
		return
	}
	for _, c := range columns {
		_, isKnown := gridRole(c.Heading)
		if c.Reason == reasonUnused && !isKnown && !r.isStatus[c.Number-1] && strings.ContainsFunc(c.Example, unicode.IsLetter) {
			question := im.question(askColumn)
			question.Columns = append(question.Columns, c.ID)
		}
	}
}

// noteGuessedRooms records the rooms of a grid whose names do not look like those of rooms. The table
// may really be a list with unknown headings, so addFinalQuestions asks about them.
func (im *importer) noteGuessedRooms(r *rowReader) {
	const maxLabelLength = 2 // as in "A" or "II"
	for _, b := range r.usedBlocks {
		position := b.columns[titleColumn]
		_, isChosen := r.roles[position]
		isLabel := len(b.room) <= maxLabelLength || strings.ContainsFunc(b.room, unicode.IsDigit)
		hasKnownHeading := cell(r.cells, position) != b.room || len(b.speakers) > 0 // as with "Title" below the room's name
		if !isChosen && !isLabel && !hasKnownHeading && !slices.ContainsFunc(plainWords(b.room), isPlaceWord) {
			im.isGuessedRoom[plainText(b.room, " ")] = true
		}
	}
}
