package program

import (
	"html"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"

	"golang.org/x/text/unicode/norm"
)

var (
	emptyLines = regexp.MustCompile(`\n{3,}`)
	// Only the tags of rich text editors count as markup, because an abstract may be about <video>.
	lineEndTag = regexp.MustCompile(`(?i)<(br ?/?|/(p|div|li|h[1-6]))>`)
	markupTag  = regexp.MustCompile(`(?i)</?(a|b|i|u|p|em|strong|span|div|ul|ol|li|code|pre|blockquote|h[1-6])(\s[^<>]*)?>`)
)

// cleanText returns s as one line of at most maxText UTF-16 code units.
func cleanText(s string) string {
	// The prefix is generous, because a character can take several bytes and white space is collapsed.
	return truncate(oneLine(validPrefix(s, 16*maxText)), maxText)
}

// cleanAbstract returns s as lines and paragraphs of at most maxAbstract UTF-16 code units in all.
func cleanAbstract(s string) string {
	lines := strings.Split(lineEndings.Replace(validPrefix(s, 4*maxAbstract)), "\n")
	for i, line := range lines {
		lines[i] = oneLine(line)
	}
	s = emptyLines.ReplaceAllString(strings.Join(lines, "\n"), "\n\n")
	return truncate(strings.TrimSpace(s), maxAbstract)
}

// importAbstract is like cleanAbstract for a text that may be HTML.
func importAbstract(s string) string {
	s = validPrefix(s, 4*maxAbstract)
	if strings.Contains(s, "</") || strings.Contains(s, "<br") {
		s = lineEndTag.ReplaceAllString(s, "\n")
		s = html.UnescapeString(markupTag.ReplaceAllString(s, ""))
	}
	return cleanAbstract(s)
}

// validPrefix bounds the work on a long text, and drops invalid UTF-8.
func validPrefix(s string, maxBytes int) string {
	s = strings.TrimSpace(s)
	return strings.ToValidUTF8(s[:min(len(s), maxBytes)], "")
}

func oneLine(s string) string {
	isGap := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	return strings.Join(strings.FieldsFunc(norm.NFC.String(s), isGap), " ")
}

// truncate shortens s to a number of UTF-16 code units, including the ellipsis.
func truncate(s string, limit int) string {
	// cut is the last byte offset that leaves room for the ellipsis.
	length, cut := 0, 0
	for i, r := range s {
		if length < limit {
			cut = i
		}
		length += utf16.RuneLen(r)
		if length > limit {
			return s[:cut] + "…"
		}
	}
	return s
}
