package program

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/api"
	"shoal/internal/sys/clock"
)

// defaults holds the user's choices for what a file leaves open, and corrections of wrong guesses.
type defaults struct {
	zone        *time.Location
	date        time.Time // midnight in UTC; zero if the file must have complete dates
	now         time.Time // zero if unknown, as on a board without a clock
	year        int       // replaces that of every talk, unless it is 0
	monthFirst  bool
	clock24     bool // a start without AM or PM is never moved to the afternoon
	partial     bool // a row that cannot be read is left out, instead of ending the import
	titleColumn int  // counted from 1; everyColumn for a grid, and 0 to guess

	rows    rowChoices
	newDays map[int]bool   // by the number of the record that starts the next day
	columns map[int]column // by ID
}

// rowChoice is the user's decision about a row. It is zero if there is none.
type rowChoice struct {
	kind  rowKind
	start string // replaces the times of a table's row, unless it is empty
}

// rowChoices holds the decisions by ID.
type rowChoices map[string]rowChoice

// of returns the decision about a row. One about a grid's whole record also applies to its cells.
func (all rowChoices) of(id string) rowChoice {
	record, _, _ := strings.Cut(id, ".")
	return cmp.Or(all[id], all[record])
}

// includes reports whether the user wants the row in the program. Without a choice, both it and
// excludes are false.
func (c rowChoice) includes() bool { return c.kind == talkRow || c.kind == breakRow }

func (c rowChoice) excludes() bool { return c.kind == headingRow || c.kind == leftOutRow }

const (
	wholeRecord = 0 // the cell number, for rowID, of a row that is not one cell of a grid
	noLine      = 0 // the line number, for beginRow, of a row that the reply lists without one
)

// rowID returns the ID of a file's record, such as "7", or of a cell in a grid's record, such as "7.2".
// A record is a line of a table, or an event. Both are counted from 1, and cell may be wholeRecord.
func rowID(record, cell int) string {
	if cell == wholeRecord {
		return strconv.Itoa(record)
	}
	return strconv.Itoa(record) + "." + strconv.Itoa(cell)
}

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// parseRowChoices reads a list such as "4:break,7.2:talk:14:30".
func parseRowChoices(list string) (rowChoices, error) {
	choices := rowChoices{}
	for _, item := range splitList(list) {
		id, rest, _ := strings.Cut(item, ":")
		kind, start, _ := strings.Cut(rest, ":")
		choice := rowChoice{kind: rowKind(kind), start: start}
		if !choice.includes() && !choice.excludes() {
			return nil, api.Invalid("rows", "must give each row one of talk, break, heading and left_out, as in 4:break")
		}
		if _, isClock := parseClock(start); start != "" && !isClock {
			return nil, api.Invalid("rows", "must give a start as in 4:talk:14:30")
		}
		choices[id] = choice
	}
	return choices, nil
}

// parseNewDays reads a list of rows' IDs, and returns their records.
func parseNewDays(list string) (map[int]bool, error) {
	records := map[int]bool{}
	for _, id := range splitList(list) {
		text, _, _ := strings.Cut(id, ".")
		number, err := strconv.Atoi(text)
		if err != nil {
			return nil, api.Invalid("newDays", "must be a list of rows' IDs")
		}
		records[number] = true
	}
	return records, nil
}

// parseColumnChoices reads a list such as "3:speakers,4:ignored".
func parseColumnChoices(list string) (map[int]column, error) {
	choices := map[int]column{}
	for _, item := range splitList(list) {
		text, name, _ := strings.Cut(item, ":")
		id, err := strconv.Atoi(text)
		if err != nil {
			return nil, api.Invalid("columns", "must start each choice with a column's ID, as in 3:speakers")
		}
		role := slices.Index(roleNames[:], name)
		if role < 0 {
			return nil, api.Invalid("columns", "must give each column one of "+strings.Join(roleNames[:], ", "))
		}
		choices[id] = column(role)
	}
	return choices, nil
}

// defaults validates the parameters of an import. now is this node's time.
func (q *importQuery) defaults(now time.Time) (defaults, error) {
	zone := loadZone(q.TimeZone)
	if zone == nil {
		return defaults{}, api.Errorf(http.StatusBadRequest, "Unknown time zone %q. Use a name such as Europe/Berlin.", q.TimeZone)
	}
	date, err := time.Parse(time.DateOnly, q.Date)
	if err != nil && q.Date != "" {
		return defaults{}, api.Invalid("date", "must have the form 2030-05-17")
	}
	if !clock.Plausible(now) {
		now = time.Time{}
	}
	rows, rowsErr := parseRowChoices(q.Rows)
	newDays, daysErr := parseNewDays(q.NewDays)
	columns, columnsErr := parseColumnChoices(q.Columns)
	if err := cmp.Or(rowsErr, daysErr, columnsErr); err != nil {
		return defaults{}, err
	}
	return defaults{
		zone:        zone,
		date:        date,
		now:         now,
		year:        q.Year,
		monthFirst:  q.MonthFirst,
		clock24:     q.Clock24,
		partial:     q.Partial,
		titleColumn: q.TitleColumn,
		rows:        rows,
		newDays:     newDays,
		columns:     columns,
	}, nil
}
