// Package spreadsheet writes CSV files that are safe to open in Excel and LibreOffice.
package spreadsheet

import (
	"encoding/csv"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// ContentType is the media type of the files.
const ContentType = "text/csv; charset=utf-8"

// NewWriter starts a file with a byte order mark, without which Excel does not read it as UTF-8.
// Pass users' text through Text.
func NewWriter(w io.Writer) *csv.Writer {
	_, _ = io.WriteString(w, "\ufeff") // the first row reports a failure
	out := csv.NewWriter(w)
	out.UseCRLF = true
	return out
}

// spreadsheetFormula matches the start of a formula, either at the start of a cell or after a
// semicolon or a line break. Spreadsheets that expect semicolons would start a new cell there.
var spreadsheetFormula = regexp.MustCompile(`(^|[;\r\n])([\s"]*[=+\-@＝＋－＠])`)

// spreadsheetValue matches text that an English-language spreadsheet would convert to a boolean, a
// date or a time, such as "True", "May 4" and "3 AM".
var spreadsheetValue = regexp.MustCompile(`(?i)^\s*(true|false|` +
	`[\d\W]*(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\W*\d[\d\W]*|` +
	`\d[\d\W]*((jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*|[ap]m?)|#n/a)\s*$`)

// Text inserts apostrophes where a spreadsheet would see a formula, a number or a date.
func Text(cell string) string {
	cell = spreadsheetFormula.ReplaceAllString(cell, "$1'$2")
	_, parseErr := strconv.ParseFloat(cell, 64)
	if cell == "" || cell[0] == '\'' { // a leading apostrophe already marks the cell as text
		return cell
	}
	isNumber := parseErr == nil
	// Text without letters, such as "1/2" or "10:30", could be read as a date or a time.
	if isNumber || spreadsheetValue.MatchString(cell) || !strings.ContainsFunc(cell, unicode.IsLetter) {
		return "'" + cell
	}
	return cell
}
