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
	var rows [][]string
	for len(records) > 0 {
		end := 1
		if isTimesRow(records[0]) {
			for end < len(records) && !isTimesRow(records[end]) && !isDayRecord(records[end]) {
				end++
			}
			rows = append(rows, columnsOf(records[:end])...)
		} else if isDayRecord(records[0]) {
			rows = append(rows, records[0].cells)
		} else {
			others = append(others, records[0])
		}
		records = records[end:]
	}
	var out strings.Builder
	err := csv.NewWriter(&out).WriteAll(rows)
	return out.String(), others, err == nil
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
