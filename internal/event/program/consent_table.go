package program

import (
	"slices"
	"strings"
)

// consentReader reads the cells below one row of headings.
type consentReader struct {
	*header
	owners []owner          // by position
	fields map[int][]*field // by the position of a block's titles
	// texts holds what the free text in the latest record says, by position. A grid's rooms share it.
	texts  map[int]statement
	record int
}

// owner says which of a grid's rooms a column belongs to.
type owner struct {
	room   string // that its heading names
	isUsed bool   // by a block
	role   column // in that block
}

func newConsentReader(h *header, blocks []block) *consentReader {
	r := &consentReader{header: h, fields: map[int][]*field{}, texts: map[int]statement{}}
	for i := range min(len(h.cells), maxHeadings) {
		var o owner
		if named := namedBlock(blocks, gridHeading{position: i, text: cell(h.cells, i)}); named >= 0 {
			o.room = blocks[named].room
		}
		for _, b := range blocks {
			if role, isUsed := b.roleOf(i); isUsed {
				o.role, o.isUsed = role, true
			}
		}
		r.owners = append(r.owners, o)
	}
	return r
}

// excludes reports whether a column that a block does not use says nothing about its room. A single
// column about recording may be meant for all rooms.
func (o owner) excludes(b block) bool {
	if o.room != "" {
		return o.room != b.room || o.isUsed
	}
	mayBeShared := (o.role == consentColumn || o.role == optOutColumn) && !b.columns.has(o.role)
	return o.isUsed && !mayBeShared
}

// fieldsOf interprets each column for the talks of a block, by position. Those that belong to another
// room are nil.
func (r *consentReader) fieldsOf(b block) []*field {
	fields := make([]*field, len(r.owners))
	for i := range fields {
		f := &field{heading: cell(r.cells, i), tally: r.tallies[i]}
		role, isUsed := b.roleOf(i)
		heading := f.heading
		if b.room != "" { // as in "Recording (Hall)"
			heading = strings.Replace(heading, b.room, "", 1)
		}
		if !isUsed && r.owners[i].excludes(b) {
			continue
		}
		_, isKnown := gridRole(f.heading)
		switch {
		case isUsed && (role == consentColumn || role == optOutColumn):
			f.question, f.isCertain = asksConsent, true
			if role == optOutColumn {
				f.question = asksRefusal
			}
			// findColumns has ignored what is in parentheses, as in "Recording (opt-out)".
			if !r.isChosen[i] && strings.Contains(heading, "(") && questionOf(heading, tally{}) != f.question {
				f.question, f.isCertain = questionOf(heading, tally{}), false
			}
		case isUsed:
		case isKnown || r.isChosen[i]: // its cells alone do not make it a question
			f.question = questionOf(heading, tally{filled: f.tally.filled, links: f.tally.links})
		default:
			f.question = questionOf(heading, f.tally)
		}
		fields[i] = f
	}
	return fields
}

// read notes what a record says about recording a block's talk.
func (r *consentReader) read(rec record, b block, current *row) {
	title := b.columns[titleColumn]
	if r.fields[title] == nil {
		r.fields[title] = r.fieldsOf(b)
	}
	if r.record != rec.number {
		r.record = rec.number
		clear(r.texts)
	}
	for i, f := range r.fields[title] {
		if f == nil {
			continue
		}
		var text string
		if i < len(rec.cells) {
			text = rec.cells[i]
		}
		role, isUsed := b.roleOf(i)
		s, isRead := r.texts[i]
		switch {
		case isUsed && slices.Contains([]column{titleColumn, speakersColumn, roomColumn, kindColumn}, role):
			s = readTitle(text)
		case isUsed || !isRead:
			var refuses bool
			s, refuses = f.read(text, current.cells[titleColumn])
			current.isRefused = current.isRefused || refuses
			if f.question <= asksForNotes {
				r.texts[i] = s
			}
		}
		current.statement.add(s)
	}
}

// readGeneralRemark notes a record that is no talk and no row of headings, such as a footnote. Nothing
// shows which talks it is about.
func (im *importer) readGeneralRemark(r *row) {
	if len(im.row.Talks) > 0 || im.row.Kind == joinedRow || r.reason == reasonColumnNames || hasTime(r.cells[startColumn]) {
		return
	}
	im.generalRemarks.add(r.asRemark)
}
