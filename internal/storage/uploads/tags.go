package uploads

import (
	"cmp"
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"

	"shoal/internal/catalog/tracks"
	"shoal/internal/media/charset"
)

// placeholder matches what CD rippers write for an unknown artist, album or title.
var placeholder = regexp.MustCompile(`(?i)^(unknown( artist| title| album( \(.*\))?)?|no artist|(audio ?)?track ?\d+)$`)

// trackTags are the tags that describe a piece of music.
type trackTags struct {
	Title       tag `json:"title"`
	Artist      tag `json:"artist"`
	AlbumArtist tag `json:"album_artist"`
	Author      tag `json:"author"` // AIFF's artist
	Album       tag `json:"album"`
	// ffprobe reports the ISRC under each format's own name.
	ISRC      tag `json:"ISRC"`
	ID3ISRC   tag `json:"TSRC"`
	ID3v2ISRC tag `json:"TRC"`
	WMAISRC   tag `json:"WM/ISRC"`
}

// tag is the text of a metadata tag. It is not always UTF-8, because ID3v1 and WAV declare no
// encoding.
type tag string

// UnmarshalJSON keeps invalid UTF-8, which package json would replace. It decodes such data as
// Latin-1 and encodes the result again, which restores the original bytes.
func (t *tag) UnmarshalJSON(data []byte) error {
	if utf8.Valid(data) {
		return json.Unmarshal(data, (*string)(t))
	}
	data, _ = charmap.ISO8859_1.NewDecoder().Bytes(data) // every byte has a mapping
	var text string
	err := json.Unmarshal(data, &text)
	text, _ = charmap.ISO8859_1.NewEncoder().String(text)
	*t = tag(text)
	return err
}

// tags returns a file's tags. It leaves out those that cannot be decoded. The file's name helps to
// identify their encoding.
func (r *probeResult) tags(file io.ReaderAt, format, name string) tracks.Tags {
	found := r.Format.Tags
	if audio := r.defaultStream("audio"); format == "ogg" && audio != nil {
		found = cmp.Or(audio.Tags.trackTags, found)
	}
	id3 := readID3(file)
	cartArtist, cartTitle := readCart(file)
	t := tracks.Tags{
		Artist: cmp.Or(id3["TPE1"], string(cmp.Or(found.Artist, found.AlbumArtist, found.Author)), cartArtist),
		Title:  cmp.Or(id3["TIT2"], string(found.Title), cartTitle),
		Album:  cmp.Or(id3["TALB"], string(found.Album)),
	}
	t.ISRC, _, _ = strings.Cut(string(cmp.Or(found.ISRC, found.ID3ISRC, found.ID3v2ISRC, found.WMAISRC)), ";")
	hadArtist := t.Artist != ""
	charset.RepairTags(name, &t.Artist, &t.Title, &t.Album)
	if hadArtist && t.Artist == "" {
		// The artist could not be decoded. Drop the title too, because the file's name may have both.
		t.Title = ""
	}
	// ffprobe joins the repeated tags of FLAC and Ogg files with semicolons.
	t.Artist = strings.NewReplacer("; ", ", ", ";", ", ", "\x00", ", ").Replace(t.Artist)
	for _, text := range []*string{&t.Artist, &t.Title, &t.Album} {
		isSeparator := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\ufeff' }
		words := strings.FieldsFunc(norm.NFC.String(*text), isSeparator)
		*text = strings.Join(words, " ")
		if placeholder.MatchString(*text) {
			*text = ""
		}
	}
	return t
}
