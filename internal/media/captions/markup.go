package captions

import (
	"html"
	"regexp"
	"strings"
	"unicode"
)

// markup matches the tags that caption editors write. SubRip has no escaping, so anything else in
// angle brackets, such as <laughs>, is text.
var markup = regexp.MustCompile(`(?i)` + strings.Join([]string{
	`<(/?(?:[abciups]|br|em|strong|font|span|div|ruby|rt))(?:\.[^\s<>]*|\s+[\w-]+\s*=[^<>]*)?\s*/?>`,
	`\{(/?[biu])\}`,
	`</?(?:v|lang)(?:[.\s][^<>]*)?>`,
	`<(?:\d+:)?\d+:\d+[.,]\d+>`, // the timing of a single word
	`\{\\[^{}]*\}`,              // a SubStation Alpha override
}, "|"))

// replacements maps tags to their output. Other markup is removed.
var replacements = map[string]string{
	"b": "<b>", "/b": "</b>", "strong": "<b>", "/strong": "</b>",
	"i": "<i>", "/i": "</i>", "em": "<i>", "/em": "</i>",
	"u": "<u>", "/u": "</u>", "rt": "(", "/rt": ")",
	"br": "\n", "/br": "\n", "/p": "\n", "/div": "\n",
}

var (
	entity = regexp.MustCompile(`&#?\w{1,32};`)
	// Braces are escaped because another instance would read the text {i} as a tag.
	escaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "{", "&#123;")
)

// cueText converts a line of a cue to non-empty WebVTT lines with no tags but <b>, <i> and <u>.
func cueText(line string) (lines []string) {
	var out strings.Builder
	at := 0
	var tags [][]int
	if strings.ContainsAny(line, "<{") { // the pattern is slow, and few lines have markup
		tags = markup.FindAllStringSubmatchIndex(line, -1)
	}
	for _, m := range tags {
		out.WriteString(escape(line[at:m[0]]))
		// Group 1 or 2 holds the name of a tag, such as "i" or "/b". Both are empty for other
		// markup, which is therefore replaced with nothing.
		tag := markup.ExpandString(nil, "$1$2", line, m)
		out.WriteString(replacements[strings.ToLower(string(tag))])
		at = m[1]
	}
	out.WriteString(escape(line[at:]))
	for line := range strings.Lines(out.String()) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// escape resolves character references, removes control characters and escapes the result.
func escape(text string) string {
	text = entity.ReplaceAllStringFunc(text, func(ref string) string {
		// A reference that was resolved completely loses its semicolon, unless it stands for a
		// semicolon.
		if s := html.UnescapeString(ref); s == ";" || !strings.HasSuffix(s, ";") {
			return s
		}
		return ref // only a prefix is an entity, as in "&notes;"
	})
	return escaper.Replace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\t' && r != '\n' || r == '\ufeff' {
			return -1
		}
		return r
	}, text))
}
