package activitypub

import (
	"html"
	"regexp"
	"strings"
)

var (
	paragraphBreak = regexp.MustCompile(`\n\s*\n`)
	// urlCandidate matches a URL together with any punctuation that follows it.
	urlCandidate = regexp.MustCompile(`(?i)\bhttps?://[^\s\p{Z}<>"]+`)
)

// TextToHTML converts a user's text to HTML that shows the same text, as Shoal's pages do. It keeps
// paragraphs and line breaks, and makes links of http and https URLs.
func TextToHTML(text string) string {
	text = strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
	if text == "" {
		return ""
	}
	var out strings.Builder
	for _, paragraph := range paragraphBreak.Split(text, -1) {
		out.WriteString("<p>")
		out.WriteString(strings.ReplaceAll(linkify(paragraph), "\n", "<br>"))
		out.WriteString("</p>")
	}
	return out.String()
}

// linkify escapes text, and makes links of its URLs.
func linkify(text string) string {
	var out strings.Builder
	written := 0
	for _, match := range urlCandidate.FindAllStringIndex(text, -1) {
		start := match[0]
		link := trimPunctuation(text[start:match[1]])
		if HostOf(link) == "" {
			continue
		}
		out.WriteString(html.EscapeString(text[written:start]))
		out.WriteString(anchor(link, link))
		written = start + len(link)
	}
	out.WriteString(html.EscapeString(text[written:]))
	return out.String()
}

// trimPunctuation removes the punctuation of the surrounding sentence from the end of a URL. A
// closing parenthesis belongs to the URL if the URL has opened it.
func trimPunctuation(link string) string {
	unopened := strings.Count(link, ")") - strings.Count(link, "(")
	for {
		link = strings.TrimRight(link, ".,:;!?'*]»”’…。")
		if unopened <= 0 || !strings.HasSuffix(link, ")") {
			return link
		}
		link = strings.TrimSuffix(link, ")")
		unopened--
	}
}

func anchor(href, label string) string {
	return `<a href="` + html.EscapeString(href) + `">` + html.EscapeString(label) + "</a>"
}
