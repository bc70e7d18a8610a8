package program

import (
	"html"
	"regexp"
	"slices"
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
	// anyTag's groups are the slash of a closing tag, the name, and the attributes.
	anyTag = regexp.MustCompile(`(?i)<(/?)([a-z][a-z0-9]*)(\s[^<>]*|/)?>`)
	// entity requires the semicolon, because HTML would also read the end of "Cut&copy" as a symbol.
	entity = regexp.MustCompile(`&#?\w+;`)

	inlineTags = strings.Fields(`a b i u s em strong span font small big sub sup mark code tt cite abbr nobr img`)
	blockTags  = strings.Fields(`br p div ul ol li h1 h2 h3 h4 h5 h6`)
)

// plainText is like cleanText for a title or names that may be HTML. It joins their lines with a
// separator. A tag is markup if it formats text and is closed or has attributes, so that a title about
// <canvas> or <b> keeps that word.
func plainText(s, separator string) string {
	s = validPrefix(s, 16*maxText)
	if !strings.ContainsAny(s, "<&\n") {
		return cleanText(s)
	}
	s = stripMarkup(s)
	lines := strings.Split(unescape(s), "\n")
	for i, line := range lines {
		lines[i] = oneLine(line)
		if i+1 < len(lines) { // a line may already end with the separator, such as a comma
			lines[i] = strings.TrimSuffix(lines[i], strings.TrimSpace(separator))
		}
	}
	return cleanText(joinFilled(lines, separator))
}

// stripMarkup removes the tags that are markup. A block's tag becomes a line break.
func stripMarkup(s string) string {
	lower := strings.ToLower(s)
	return anyTag.ReplaceAllStringFunc(s, func(tag string) string {
		m := anyTag.FindStringSubmatch(tag)
		name := strings.ToLower(m[2])
		isMarkup := name == "br" || strings.Contains(m[3], "=") || strings.Contains(lower, "</"+name+">")
		switch {
		case isMarkup && slices.Contains(blockTags, name):
			return "\n"
		case isMarkup && slices.Contains(inlineTags, name):
			return ""
		}
		return tag
	})
}

// unescape replaces HTML's character references.
func unescape(s string) string { return entity.ReplaceAllStringFunc(s, html.UnescapeString) }

// joinFilled joins the texts that are not empty.
func joinFilled(texts []string, separator string) string {
	var b strings.Builder
	for _, text := range texts {
		if !isFilled(text) {
			continue
		}
		if b.Len() > 0 {
			b.WriteString(separator)
		}
		b.WriteString(text)
	}
	return b.String()
}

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
		s = markupTag.ReplaceAllString(s, "")
	}
	return cleanAbstract(unescape(s))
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
