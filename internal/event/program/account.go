package program

import (
	"errors"
	"time"
)

// This file accounts for the rows of an imported file. A reader calls beginRow for each row or event,
// and then add, leaveOut or reject. The reply lists the outcome, so that a wrong guess can be seen.

// maxListedRows limits the rows of all files in an archive together.
const maxListedRows = 2 * maxRows

// rowKind is what became of a row.
type rowKind string

const (
	talkRow    rowKind = "talk"
	breakRow   rowKind = "break"
	headingRow rowKind = "heading"
	leftOutRow rowKind = "left_out"
	joinedRow  rowKind = "joined" // it repeats the talk of an earlier row
)

// Reasons for a row's kind. noteUntitled, noteNoTime, noteAllDay and noteRecurring are reasons too.
const (
	reasonChosen      = "chosen"
	reasonColumnNames = "column_names"
	reasonDay         = "day"
	reasonAboveTable  = "above_table"
	reasonEmpty       = "empty"
	reasonCancelled   = "cancelled"
	reasonUnreadable  = "unreadable"
	reasonOtherTitle  = "other_title"
	reasonSpread      = "spread"
)

type importedRow struct {
	ID     string    `json:"id" doc:"Identifies the row in questions and in the parameters rows and newDays."`
	Line   int       `json:"line,omitempty" doc:"The line of a CSV file, unless its times run across the top."`
	Text   string    `json:"text" doc:"The row's cells, a grid's cell, or an event's title."`
	Room   string    `json:"room,omitempty"`
	Start  time.Time `json:"start,omitzero"`
	Kind   rowKind   `json:"kind" enum:"talk,break,heading,left_out,joined" doc:"joined: its speakers were added to the same talk in an earlier row."`
	Reason string    `json:"reason,omitempty" doc:"For a heading: column_names, day. For a row that was left out: untitled, no_time, all_day, cancelled, above_table, empty, unreadable. For a talk or a break: other_title (it is named after its type or speakers), spread (a break beside it fills the empty cell), recurring (only one date is listed). For any: chosen."`
	Detail string    `json:"detail,omitempty" doc:"Why the row is unreadable, in English."`
	Talks  []string  `json:"talks,omitempty" doc:"The IDs of its talks or breaks. A series has several."`
}

// span is the time that a row takes. The end equals the start if the row has none.
type span struct {
	room       string
	start, end time.Time
}

// beginRow lists a row, and makes it the current one.
func (im *importer) beginRow(id string, line int, text string) error {
	if len(im.listed) >= maxListedRows {
		return errTooMany
	}
	im.row = &importedRow{ID: id, Line: line, Text: text, Kind: leftOutRow}
	im.listed = append(im.listed, im.row)
	return nil
}

// choice returns what the user has decided about the current row.
func (im *importer) choice() rowChoice { return im.defaults.rows.of(im.row.ID) }

// setKind records the outcome of the current row. The user's own choice needs no other reason.
func (im *importer) setKind(kind rowKind, reason string) {
	im.row.Kind, im.row.Reason = kind, reason
	if im.choice().kind == kind {
		im.row.Reason = reasonChosen
	}
}

// leaveOut records why the current row is no talk.
func (im *importer) leaveOut(reason string) {
	if choice := im.choice(); choice.excludes() {
		im.setKind(choice.kind, reasonChosen)
		return
	}
	im.setKind(leftOutRow, reason)
	switch reason {
	case noteUntitled, noteNoTime, noteAllDay:
		im.note(reason)
	}
}

// reserve notes the time of the current row, which is left out. The row may still be a real talk.
// completeTimes therefore keeps breaks out of that time, because a break is not published.
func (im *importer) reserve(room string, start, end time.Time) {
	im.row.Room, im.row.Start = room, start.UTC()
	im.reserved = append(im.reserved, span{room: room, start: start.UTC(), end: end.UTC()})
}

// reject handles the error, if any, from reading the current row. It returns the error if that ends
// the import. Otherwise the row is left out.
func (im *importer) reject(err error) error {
	exceedsLimit := errors.Is(err, errTooMany) || errors.Is(err, errTooManyDates) || errors.Is(err, errLongAbstracts)
	switch {
	case err == nil, exceedsLimit:
		return err
	case im.choice().excludes(): // the user does not want the row, so its error does not matter
		im.leaveOut(reasonChosen)
		return nil
	case !im.defaults.partial:
		return err
	}
	if len(im.row.Talks) == 0 { // a series may have failed at a later date
		im.leaveOut(reasonUnreadable)
	}
	im.row.Detail = cleanText(err.Error())
	im.ask(askUnreadable, im.row)
	return nil
}
