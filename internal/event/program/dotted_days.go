package program

import (
	"regexp"
	"strings"
)

// dottedPair matches what can be a time or a date without a year, such as 18.05.
var dottedPair = regexp.MustCompile(`^\d\d?\.\d\d$`)

// markDottedDays resolves cells such as "Samstag 18.05", which can mean 18 May or five past six. Such
// a cell is normally read as a time, and an appended dot makes it a date. The dots are added only if
// the file's first rows meet both of these conditions:
//   - Some cell has a time without a day, so the file has its times in cells of their own.
//   - Every cell that looks like a day with a time can also be read as a day with its date.
func markDottedDays(text string, separator rune) string {
	if !needsDottedDays(readSample(text, separator)) {
		return text
	}
	// Later rows may have further days, so every cell is looked at. A quoted one may hold the separator.
	cells := regexp.MustCompile(`"[^"\n]*"|[^"\n` + regexp.QuoteMeta(string(separator)) + `]+`)
	return cells.ReplaceAllStringFunc(text, func(raw string) string {
		content := strings.TrimRight(raw, `" `)
		if !isDottedDay(cleanText(strings.TrimLeft(content, `" `))) {
			return raw
		}
		return content + "." + raw[len(content):]
	})
}

// needsDottedDays reports whether a file's first rows show that cells such as "Samstag 18.05" are dates.
func needsDottedDays(sample []record) bool {
	hasDottedDay := false
	hasPlainTime := false
	for _, rec := range sample {
		for _, raw := range rec.cells[:min(len(rec.cells), maxHeadings)] {
			_, _, hasDay := cutDate(cleanText(raw))
			switch {
			case isDottedDay(cleanText(raw)):
				hasDottedDay = true
			case hasDay: // this is surely a day with a time, so the file writes its times that way
				return false
			case isTime(raw):
				hasPlainTime = true
			}
		}
	}
	return hasDottedDay && hasPlainTime
}

// isDottedDay reports whether a cell is a day's name and a pair of numbers that can be its date.
func isDottedDay(text string) bool {
	day, rest, ok := cutDate(text)
	if !ok || !dottedPair.MatchString(rest) {
		return false
	}
	_, hasDate := parseDate(day)
	d, isDate := parseDate(rest)
	return !hasDate && isDate && d.month <= 12
}
