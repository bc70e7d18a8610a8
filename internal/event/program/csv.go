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
	maxRowBytes  = 64 << 10         // encoding/csv needs 40 bytes for each empty cell
	maxRows      = 2 * maxFileTalks // that are not empty
	maxTitleRows = 30               // above the headings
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
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = separator != '\t'
	r.ReuseRecord = true
	return r
}

// next returns the cells of the next row, which are valid until the next call, or io.EOF.
func (r *csvReader) next() ([]string, error) {
	for {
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
		// LazyQuotes would let an unclosed quote swallow the following rows.
		if raw := r.text[from:r.csv.InputOffset()]; strings.Contains(raw, `"`) {
			if _, err := newStrictReader(strings.NewReader(raw), r.csv.Comma).Read(); errors.Is(err, csv.ErrQuote) {
				return nil, fmt.Errorf("line %d: a cell starts with a quotation mark, but does not end with one", r.line)
			}
		}
		return cells, nil
	}
}

func isFilled(cell string) bool { return strings.TrimSpace(cell) != "" }

// header is the row that names a table's columns.
type header struct {
	separator rune
	line      int
	cells     []string
	columns   layout
}

// findHeader returns the row and the separator with which the most headings are recognized.
func findHeader(text string) (header, error) {
	var best, partial header
	for _, separator := range ",;\t|" {
		r := newCSVReader(text[:min(len(text), maxRowBytes)], separator)
		for range maxTitleRows {
			cells, err := r.next()
			if err != nil {
				break
			}
			h := header{separator: separator, line: r.line, cells: slices.Clone(cells), columns: findColumns(cells)}
			if h.columns.isComplete() && len(h.columns) > len(best.columns) {
				best = h
			} else if len(cells) > 1 && len(h.columns) > len(partial.columns) {
				partial = h
			}
		}
	}
	switch {
	case best.columns != nil:
		return best, nil
	case partial.columns.has(titleColumn):
		return best, fmt.Errorf("line %d: no column has the heading Start", partial.line)
	case len(partial.columns) > 1:
		return best, fmt.Errorf("line %d: no column has the heading Title", partial.line)
	}
	return best, errFormat
}

// row is the content of a table's row.
type row struct {
	line  int
	cells [columnCount]string
}

// readRows returns the rows of a CSV file. A date that stands alone, even above the headings, is returned
// in the date's column.
func readRows(text string) (rows []row, columns layout, err error) {
	text = lineEndings.Replace(text)
	h, err := findHeader(text)
	if err != nil {
		return nil, nil, err
	}
	r := newCSVReader(text, h.separator)
	for range maxRows {
		cells, err := r.next()
		if errors.Is(err, io.EOF) {
			return rows, h.columns, nil
		} else if err != nil {
			return nil, nil, err
		}
		first := slices.IndexFunc(cells, isFilled)
		label := cleanText(cells[first])
		_, isDate := parseDate(label)
		_, isClock := parseClock(label) // 9.30 could also be a date
		isLabel := !isClock && !slices.ContainsFunc(cells[first+1:], isFilled)
		current := row{line: r.line}
		switch {
		case isLabel && isDate:
			current.cells[dateColumn] = label
		case r.line <= h.line, slices.Equal(cells, h.cells):
			continue
		case isLabel:
			current.cells[titleColumn] = label
		case len(cells) > len(h.cells) && slices.ContainsFunc(cells[len(h.cells):], isFilled):
			return nil, nil, fmt.Errorf("line %d has more cells than there are headings; put quotation marks around text that contains %q", r.line, h.separator)
		default:
			for c, i := range h.columns {
				switch {
				case i >= len(cells):
				case c == abstractColumn:
					current.cells[c] = importAbstract(cells[i])
				default:
					current.cells[c] = cleanText(cells[i])
				}
			}
		}
		rows = append(rows, current)
	}
	return nil, nil, errTooMany
}
