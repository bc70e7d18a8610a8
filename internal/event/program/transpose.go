package program

import (
	"encoding/csv"
	"slices"
	"strings"
)

// transpose rewrites a grid with the times across the top and a row for each room, so that the times
// run down the side. It also returns the records that are no part of the grid, such as a title. It
// reports false for any other table.
func transpose(text string, h header) (turned string, others []record, ok bool) {
	records := readSample(text, h.separator)
	first := slices.IndexFunc(records, isTimesRow)
	isWhole := len(text) < maxRowBytes && len(records) < maxSampleRows
	// The first row of times must be followed by a room's row, which has no time.
	hasTimesAcross := first >= 0 && first+1 < len(records) && timeIndex(records[first+1].cells) < 0
	if !isWhole || findColumns(h.cells).isComplete() || !hasTimesAcross {
		return "", nil, false
	}
	rows, others := turnRecords(records)
	var out strings.Builder
	err := csv.NewWriter(&out).WriteAll(rows)
	return out.String(), others, err == nil
}

// turnRecords turns each row of times together with the rooms below it, and keeps the rows that name
// a day. others holds the remaining records.
func turnRecords(records []record) (rows [][]string, others []record) {
	for len(records) > 0 {
		used := 1
		switch first := records[0]; {
		case isTimesRow(first):
			used += countRoomRows(records[1:])
			rows = append(rows, columnsOf(records[:used])...)
		case isDayRecord(first):
			rows = append(rows, first.cells)
		default:
			others = append(others, first)
		}
		records = records[used:]
	}
	return rows, others
}

// countRoomRows counts the records before the next row of times or the next day.
func countRoomRows(records []record) int {
	for i, r := range records {
		if isTimesRow(r) || isDayRecord(r) {
			return i
		}
	}
	return len(records)
}

// isTimesRow reports whether a record has only times after its first cell.
func isTimesRow(r record) bool {
	isOther := func(text string) bool { return isFilled(text) && !isTime(text) }
	return countFilled(r.cells[1:]) > 1 && !isTime(r.cells[0]) && !slices.ContainsFunc(r.cells[1:], isOther)
}

func isDayRecord(r record) bool {
	_, ok := dayInRecord(r.cells)
	return ok
}

// columnsOf returns the columns of a row of times and the rooms below it.
func columnsOf(records []record) [][]string {
	widest := slices.MaxFunc(records, func(a, b record) int { return len(a.cells) - len(b.cells) })
	columns := make([][]string, min(len(widest.cells), maxHeadings))
	for i := range columns {
		columns[i] = make([]string, len(records))
		for j, r := range records {
			if i < len(r.cells) {
				columns[i][j] = r.cells[i]
			}
		}
	}
	// The corner cell becomes the heading of the times, so it gets a name that findHeader knows.
	if _, isDay := dayInLabel(cleanText(columns[0][0])); !isDay {
		columns[0][0] = "Time"
	}
	return columns
}
