package program

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

const (
	maxRowBytes = 64 << 10         // bounds memory: encoding/csv needs 40 bytes for each empty cell
	maxRows     = 2 * maxFileTalks // that are not empty
)

var lineEndings = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// csvReader reads the rows that are not empty.
type csvReader struct {
	text   string
	source io.LimitedReader
	csv    *csv.Reader
	line   int // where the last row starts
}

func newCSVReader(text string, separator rune) *csvReader {
	r := &csvReader{text: text, source: io.LimitedReader{R: strings.NewReader(text)}}
	r.csv = newStrictReader(&r.source, separator)
	r.csv.LazyQuotes = true // people type quotes inside cells without doubling them
	return r
}

func newStrictReader(source io.Reader, separator rune) *csv.Reader {
	r := csv.NewReader(source)
	r.Comma = separator
	r.FieldsPerRecord = -1                 // rows may differ in length
	r.TrimLeadingSpace = separator != '\t' // trimming tabs would drop empty cells
	r.ReuseRecord = true
	return r
}

// next returns the cells of the next row, which are valid until the next call, or io.EOF.
func (r *csvReader) next() ([]string, error) {
	for {
		// Each row gets a new budget of bytes. If N drops to 0, the row has used it up.
		r.source.N = maxRowBytes
		from := r.csv.InputOffset()
		cells, err := r.csv.Read()
		if errors.Is(err, io.EOF) && r.source.N == 0 {
			continue // many empty lines
		} else if err != nil {
			return nil, err
		}
		r.line, _ = r.csv.FieldPos(0)
		if r.source.N == 0 {
			return nil, fmt.Errorf("line %d: the row is longer than %d KiB, or a quotation mark is not closed", r.line, maxRowBytes>>10)
		}
		if !slices.ContainsFunc(cells, isFilled) {
			continue
		}
		if r.hasUnclosedQuote(r.text[from:r.csv.InputOffset()]) {
			return nil, fmt.Errorf("line %d: a cell starts with a quotation mark, but does not end with one", r.line)
		}
		return cells, nil
	}
}

// hasUnclosedQuote reads a row's raw text again without LazyQuotes, which would let an unclosed quote
// swallow the following rows.
func (r *csvReader) hasUnclosedQuote(raw string) bool {
	if !strings.Contains(raw, `"`) {
		return false
	}
	_, err := newStrictReader(strings.NewReader(raw), r.csv.Comma).Read()
	return errors.Is(err, csv.ErrQuote)
}

func isFilled(cell string) bool { return strings.TrimSpace(cell) != "" }
