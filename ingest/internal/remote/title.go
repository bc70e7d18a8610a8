package remote

import (
	"cmp"
	"html"
	"regexp"
	"strings"

	"shoal/internal/media/charset"
)

var (
	// titleField matches the start of a field that a playout system has added to a title.
	titleField = regexp.MustCompile(`(?:^|[\s,;])([A-Za-z][\w-]*)="`)
	// entity requires the semicolon, so that "Rock&reggae" stays as it is.
	entity = regexp.MustCompile(`&(amp;)?#?\w+;`)
)

// cleanTitle returns a track's title as listeners should see it, or "" if its character set is
// unknown.
func cleanTitle(raw string) string {
	title := strings.Clone(raw[:min(len(raw), maxTextSize)])
	charset.RepairTags("", &title)
	return entity.ReplaceAllStringFunc(removeFields(title), func(escaped string) string {
		return html.UnescapeString(html.UnescapeString(escaped)) // relays escape titles again
	})
}

// removeFields reduces a title such as `Artist - text="Song" id="1"` to "Artist - Song". A value
// lasts until the next field, because quotes in it are not escaped.
func removeFields(title string) string {
	// Each match in names has the field's name at index 1. values[0] is the text before the first
	// field, so the value of field i is values[i+1].
	names, values := titleField.FindAllStringSubmatch(title, -1), titleField.Split(title, -1)
	fields := map[string]string{}
	for i, name := range names {
		value := values[i+1]
		if end := strings.LastIndexByte(value, '"'); end >= 0 {
			value = value[:end]
		}
		fields[strings.ToLower(name[1])] = strings.ReplaceAll(value, `\"`, `"`)
	}
	song := cmp.Or(fields["title"], fields["text"])
	// Without a song field, a single match may be a part of the real title, so leave it unchanged.
	if song == "" && len(fields) < 2 {
		return title
	}
	return joinTitle(cmp.Or(fields["artist"], strings.Trim(values[0], " -")), song)
}

// playlistTitle returns the track in an EXTINF tag. It ignores placeholders such as "no desc".
func playlistTitle(text string) string {
	a := attributes(text)
	switch {
	case a["TITLE"] != "":
		return joinTitle(a["ARTIST"], a["TITLE"])
	case a["TEXT"] != "", len(a) == 0 && strings.Contains(text, " - "):
		return text
	}
	return ""
}

func joinTitle(artist, title string) string {
	artist, title = strings.TrimSpace(artist), strings.TrimSpace(title)
	if artist == "" || title == "" {
		return artist + title
	}
	return artist + " - " + title
}
