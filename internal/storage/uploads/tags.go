package uploads

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"
)

// Limits of a video's name, in UTF-16 code units.
const minName, maxName = 3, 120

var (
	// placeholder matches what CD rippers write for an unknown artist or title.
	placeholder = regexp.MustCompile(`(?i)^(unknown( artist| title)?|no artist|(audio ?)?track ?\d+)$`)
	// otherCodePage matches text in another encoding, such as Cyrillic or Japanese, that was
	// misread as Latin-1.
	otherCodePage = regexp.MustCompile(`[\x{80}-\x{ff}]{4}|([\x{80}-\x{9f}].){3}`)
)

// trackTags are the tags that name a piece of music.
type trackTags struct {
	Title       tag `json:"title"`
	Artist      tag `json:"artist"`
	AlbumArtist tag `json:"album_artist"`
}

// tag is the text of a metadata tag, reduced to one line. It contains utf8.RuneError if its
// encoding is unknown.
type tag string

// UnmarshalJSON repairs the encoding. ID3v1 and WAV tags declare no encoding, and many programs
// write UTF-8 or their system's code page into ID3v2 tags that declare Latin-1.
func (t *tag) UnmarshalJSON(data []byte) error {
	if !utf8.Valid(data) {
		data, _ = charmap.ISO8859_1.NewDecoder().Bytes(data) // every byte has a mapping
	}
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}
	switch raw, err := charmap.ISO8859_1.NewEncoder().String(text); {
	case err != nil: // the text has characters beyond Latin-1, so it was decoded correctly
	case utf8.ValidString(raw):
		text = raw
	case otherCodePage.MatchString(text):
		text = string(utf8.RuneError)
	default:
		text, _ = charmap.Windows1252.NewDecoder().String(raw)
	}
	words := strings.FieldsFunc(norm.NFC.String(text), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\ufeff' })
	if *t = tag(strings.Join(words, " ")); placeholder.MatchString(string(*t)) {
		*t = ""
	}
	return nil
}

// taggedName returns "Artist - Title" from a file's tags. It returns "" if the tags are missing or
// garbled, in which case the file name is the better title.
func (r *probeResult) taggedName(format string) string {
	tags := r.Format.Tags
	if audio := r.defaultStream("audio"); format == "ogg" && audio != nil {
		tags = cmp.Or(audio.Tags.trackTags, tags)
	}
	name := string(tags.Title)
	if artist := string(cmp.Or(tags.Artist, tags.AlbumArtist)); artist != "" && name != "" {
		// ffprobe joins the repeated tags of FLAC and Ogg files with semicolons.
		name = strings.ReplaceAll(strings.ReplaceAll(artist, "; ", ";"), ";", ", ") + " - " + name
	}
	units := utf16.Encode([]rune(name))
	if len(units) < minName || strings.ContainsRune(name, utf8.RuneError) {
		return ""
	}
	return strings.TrimRight(string(utf16.Decode(units[:min(len(units), maxName)])), " \uFFFD")
}
