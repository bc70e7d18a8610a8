package remote

import (
	"iter"
	"net/url"
	"regexp"
	"strings"
)

// lines returns the trimmed lines of text that are not empty, whatever their endings.
func lines(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
			line = strings.Trim(line, " \t\x1a\u00a0\u200b\ufeff")
			if line != "" && !yield(line) {
				return
			}
		}
	}
}

var (
	plsEntry      = regexp.MustCompile(`(?i)^file\s*\d*\s*=\s*`)
	hostAndPort   = regexp.MustCompile(`^[\w.-]+:\d+(/|$)`)
	relativeEntry = regexp.MustCompile(`^[\w./%~-]+(\?\S*)?$`)
)

// parseStationList returns the first HTTP URLs in an M3U or PLS file. Relative URLs count only if
// there are no others, because a stray word looks like one.
func parseStationList(base *url.URL, text string) []*url.URL {
	var absolute, relative []*url.URL
	for line := range lines(text) {
		line = entryURL(line)
		u, err := url.Parse(strings.ReplaceAll(line, " ", "%20"))
		switch {
		case err != nil: // not a URL, so ignore the line
		case isHTTP(u):
			absolute = append(absolute, u)
			if len(absolute) == maxLookups {
				return absolute
			}
		case len(relative) < maxLookups && relativeEntry.MatchString(line):
			relative = append(relative, base.ResolveReference(u))
		}
	}
	if absolute == nil {
		return relative
	}
	return absolute
}

// entryURL removes the "File1=" of a PLS file and any quotes from a line. It turns icy:// URLs, and
// addresses that start with host:port, into HTTP URLs.
func entryURL(line string) string {
	line = strings.Trim(plsEntry.ReplaceAllString(line, ""), `"'`)
	if rest, ok := strings.CutPrefix(line, "icy://"); ok {
		return "http://" + rest
	}
	if hostAndPort.MatchString(line) {
		return "http://" + line
	}
	return line
}
