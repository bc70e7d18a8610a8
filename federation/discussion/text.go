package discussion

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"shoal/federation/activitypub"
)

// softSpace stands for a line break in HTML source. It becomes a space, or nothing at a line's edge.
const softSpace = "\r"

var (
	// sourceLineBreaks matches line breaks in HTML source, with the indentation that follows them.
	sourceLineBreaks = regexp.MustCompile(`[\r\n][\r\n\t ]*`)
	// paddedLineBreak matches a line break of the result, with the soft spaces around it.
	paddedLineBreak = regexp.MustCompile(softSpace + `*\n` + softSpace + `*`)
)

// noteText returns a note's content as text. PeerTube sends the Markdown source and Mastodon sends
// HTML.
func noteText(n *activitypub.Note) string {
	if strings.HasPrefix(n.MediaType, activitypub.Markdown) || n.MediaType == "text/plain" {
		return n.Content
	}
	text := htmlToText(n.Content)
	if n.Summary != "" { // Mastodon's content warning
		text = htmlToText(n.Summary) + "\n\n" + text
	}
	return text
}

// stripMentions removes leading @mentions of the given names. Microblogging software adds them to
// replies, but the thread already shows who is being answered. The last word is never stripped.
func stripMentions(text string, names []string) string {
	rest := strings.TrimSpace(text)
	for strings.HasPrefix(rest, "@") {
		end := strings.IndexFunc(rest, unicode.IsSpace)
		if end < 0 || !slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, rest[1:end]) }) {
			break
		}
		rest = strings.TrimSpace(rest[end:])
	}
	return rest
}

// htmlToText converts HTML to plain text. It keeps paragraph and line breaks, writes links as URLs
// and drops all other markup. The result may look like HTML and must never be rendered as such.
func htmlToText(source string) string {
	var out strings.Builder
	var link string           // href of the open link
	var label strings.Builder // text of the open link
	skipDepth := 0            // depth of open elements whose text is dropped
	write := func(s string) {
		if link != "" {
			label.WriteString(s)
			return
		}
		out.WriteString(s)
	}
	for z := html.NewTokenizer(strings.NewReader(source)); ; {
		kind := z.Next()
		if kind == html.ErrorToken { // EOF, the only error possible with a string
			out.WriteString(label.String())
			text := paddedLineBreak.ReplaceAllString(out.String(), "\n")
			return strings.TrimSpace(strings.ReplaceAll(text, softSpace, " "))
		}
		t := z.Token()
		switch kind {
		case html.TextToken:
			if skipDepth == 0 {
				write(sourceLineBreaks.ReplaceAllString(t.Data, softSpace))
			}
		case html.StartTagToken, html.SelfClosingTagToken:
			switch t.DataAtom {
			case atom.Br:
				write("\n")
			case atom.Li:
				write("\n- ")
			case atom.Script, atom.Style, atom.Title, atom.Template, atom.Noscript, atom.Iframe:
				if kind == html.StartTagToken {
					skipDepth++
				}
			case atom.A:
				if link == "" {
					link = hrefOf(&t)
				}
			}
		case html.EndTagToken:
			switch t.DataAtom {
			case atom.P, atom.Div, atom.Blockquote, atom.Pre, atom.Ul, atom.Ol, atom.H1, atom.H2, atom.H3, atom.H4, atom.H5, atom.H6:
				write("\n\n")
			case atom.Script, atom.Style, atom.Title, atom.Template, atom.Noscript, atom.Iframe:
				skipDepth = max(skipDepth-1, 0)
			case atom.A:
				if link != "" {
					out.WriteString(linkText(label.String(), link))
					link = ""
					label.Reset()
				}
			}
		}
	}
}

// hrefOf returns a link's href, or "" unless it is an http(s) URL.
func hrefOf(t *html.Token) string {
	for _, a := range t.Attr {
		if a.Key == "href" && activitypub.HostOf(a.Val) != "" {
			return a.Val
		}
	}
	return ""
}

// linkText returns the text for a link. Mastodon abbreviates URLs and mentions, so linkText expands
// them. Hashtags stay as they are, and any other link text is followed by the URL.
func linkText(label, href string) string {
	label = strings.TrimSpace(label)
	_, withoutScheme, _ := strings.Cut(href, "://")
	switch {
	case strings.HasPrefix(label, "@") && !strings.Contains(label[1:], "@"):
		// Without a host, the mention would look like a local user.
		return label + "@" + activitypub.HostOf(href)
	case strings.HasPrefix(label, "@"), strings.HasPrefix(label, "#"):
		return label
	// The label is missing, or is only a shortened form of the URL.
	case label == "", strings.Contains(href, label), strings.HasPrefix(withoutScheme, strings.TrimSuffix(label, "…")):
		return href
	}
	return label + " (" + href + ")"
}
