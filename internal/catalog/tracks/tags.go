package tracks

import (
	"cmp"
	"regexp"
	"strings"
	"unicode/utf16"

	"shoal/internal/catalog"
)

// Lengths, in UTF-16 code units.
const (
	maxTag           = 300
	minName, maxName = 3, 120 // of a video's name
	minCredit        = 30     // the room that a long title leaves for the artist
)

const separator = " - "

// Tags describe a piece of music. Any of them may be empty.
type Tags struct {
	Artist string `json:"artist"`
	Title  string `json:"title"`
	Album  string `json:"album"`
	ISRC   string `json:"isrc"`
}

// Name returns "Artist - Title" as the name of a video, or "" if the tags are too short for one. If
// they are too long, it shortens the artist before the title.
func (t Tags) Name() string {
	name := shorten(t.Title, maxName)
	if t.Artist != "" && t.Title != "" {
		credit := shorten(t.Artist, max(maxName-len(separator)-length(t.Title), minCredit)) + separator
		name = credit + shorten(t.Title, maxName-length(credit))
	}
	if length(name) < minName {
		return ""
	}
	return name
}

func length(text string) int { return len(utf16.Encode([]rune(text))) }

// shorten truncates text with an ellipsis, after an item of a list if there is one nearby.
func shorten(text string, limit int) string {
	if length(text) <= limit {
		return catalog.Sanitize(text, limit, false)
	}
	text = catalog.Sanitize(text, limit-1, false) // leave room for the ellipsis
	if i := strings.LastIndexByte(text, ','); i > len(text)/2 {
		text = text[:i]
	}
	return text + "…"
}

// orName returns t, with the artist and title from a video's name if t has no title.
func (t Tags) orName(name string) Tags {
	if t.Title != "" {
		return t
	}
	artist, title, ok := strings.Cut(name, separator)
	// File names often start with a track number, as in "01 - Title". Skip it and parse the rest.
	if ok && len(artist) <= 2 && strings.Trim(artist, "0123456789") == "" {
		return t.orName(title)
	}
	if !ok {
		artist, title = "", name
	}
	t.Artist, t.Title = cmp.Or(t.Artist, artist), title
	return t
}

// sanitized returns t as single lines of limited length. It drops an invalid ISRC.
func (t Tags) sanitized() Tags {
	return Tags{
		Artist: shorten(t.Artist, maxTag),
		Title:  shorten(t.Title, maxTag),
		Album:  shorten(t.Album, maxTag),
		ISRC:   parseISRC(t.ISRC),
	}
}

// isrcPattern matches an International Standard Recording Code: a prefix, a year and a number.
var isrcPattern = regexp.MustCompile(`^(?:ISRC)?([A-Z]{2}[A-Z0-9]{3}[0-9]{7})$`)

// parseISRC returns the 12 characters of an ISRC, or "" if text is not one.
func parseISRC(text string) string {
	if m := isrcPattern.FindStringSubmatch(strings.NewReplacer("-", "", " ", "").Replace(strings.ToUpper(text))); m != nil {
		return m[1]
	}
	return ""
}
