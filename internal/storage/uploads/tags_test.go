package uploads

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"shoal/internal/catalog/tracks"
	"shoal/internal/testkit/assert"
)

func TestProbedTags(t *testing.T) {
	for tags, want := range map[string]string{
		`"ARTIST": " Nina  ", "TITLE": "Feeling\r\nGood"`:       "Nina - Feeling Good",
		`"ARTIST": "Nina;Ray; Ella", "TITLE": "A;B"`:            "Nina, Ray, Ella - A;B",
		`"album_artist": "Nina", "title": "=1+1"`:               "Nina - =1+1",
		`"artist": "Unknown Artist", "title": "Track 01"`:       "",
		`"title": "E\u0301te\u0301"`:                            "Été",
		`"title": "BjÃ¶rk"`:                                     "Björk",
		`"title": "Don\u0092t"`:                                 "Don’t",
		`"title": "Кино"`:                                       "Кино",
		`"title": "Með"`:                                        "Með",
		"\"title\": \"\xc9t\xe9\"":                              "Été",
		"\"artist\": \"\xca\xe8\xed\xee\", \"title\": \"1989\"": "Кино - 1989", // Windows-1251
		"\"artist\": \"\xb1\xb1\xbe\xa9\", \"title\": \"1989\"": "",            // GBK
		`"title": "a` + strings.Repeat("🎵", 70) + `"`:           "a" + strings.Repeat("🎵", 59) + "…",
	} {
		var r probeResult
		err := json.Unmarshal([]byte("{"+tags+"}"), &r.Format.Tags)
		if got := r.tags(strings.NewReader(""), "mp3", "file").Name(); err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", tags, got, err, want)
		}
	}
}

// id3 returns a tag with frames that are given as their ID, encoding and at most 126 bytes of text.
func id3(version byte, frames ...string) string {
	var body string
	for _, f := range frames {
		body += f[:4] + string([]byte{0, 0, 0, byte(len(f) - 4), 0, 0}) + f[4:]
	}
	return "ID3" + string([]byte{version, 0, 0, 0, 0, byte(len(body) >> 7), byte(len(body) & 0x7f)}) + body
}

func tagsOf(file, name string) tracks.Tags {
	return new(probeResult).tags(strings.NewReader(file), "mp3", name)
}

func TestSeveralArtists(t *testing.T) {
	for _, artists := range []string{"\x03A\x00B\x00", "\x00A\x00B", "\x01\xff\xfeA\x00\x00\x00\xff\xfeB\x00", "\x02\x00A\x00\x00\x00B"} {
		if got := tagsOf(id3(4, "TPE1"+artists, "TIT2\x03Duet"), "file").Name(); got != "A, B - Duet" {
			t.Errorf("%q: got %q", artists, got)
		}
	}
}

// Tags in a legacy code page are either decoded correctly or dropped in favor of the file's name.
func TestCodePages(t *testing.T) {
	for _, tt := range []struct {
		page    *charmap.Charmap
		text    string
		decoded bool // even if the file's name is no help
	}{
		{charmap.Windows1252, "Hélène - Cœur d’été à Noël", true},
		{charmap.Windows1252, "Niña - ¿Qué pasó?", true},
		{charmap.Windows1252, "João - Canções do coração", true},
		{charmap.Windows1252, "Jürgen - Größe", true},
		{charmap.Windows1252, "Søren & Zoë - Blå", true},
		{charmap.Windows1252, "Þórður - Við sjóinn", true},
		{charmap.Windows1252, "Trio - Nº 5 for £2", true},
		{charmap.Windows1250, "Zespół Łąka - Pieśń o świcie", true},
		{charmap.Windows1250, "Jiří - Příliš žluťoučký kůň", true},
		{charmap.Windows1250, "Trio - Čas", false},
		{charmap.Windows1250, "Petrović - Noć", false},
		{charmap.Windows1254, "Çağrı Işık - Dağların şarkısı", true},
		{charmap.Windows1254, "Trio - Işık", false},
		{charmap.Windows1251, "Дуб - Ты и я", false},
		{charmap.Windows1251, "Trio - из", false},
		{charmap.Windows1253, "Τρίο - Το φως", false},
	} {
		raw, err := tt.page.NewEncoder().String(tt.text)
		assert.NoError(t, err)
		artist, title, _ := strings.Cut(raw, " - ")
		file := id3(3, "TPE1\x00"+artist, "TIT2\x00"+title)
		if got := tagsOf(file, "track").Name(); got != tt.text && (tt.decoded || got != "") {
			t.Errorf("%s: got %q", tt.text, got)
		}
		if got := tagsOf(file, "01 "+tt.text).Name(); got != tt.text {
			t.Errorf("%s, in a file of that name: got %q", tt.text, got)
		}
	}
}

func FuzzID3(f *testing.F) {
	f.Add(id3(4, "TPE1\x01\xff\xfeA\x00", "TIT2\x00Pie\x9c\xf1"))
	f.Add(id3(3, "APIC\x00", "TALB\x03Tides"))
	f.Fuzz(func(t *testing.T, file string) {
		if got := tagsOf(file, "file"); !utf8.ValidString(got.Artist + got.Title + got.Album) {
			t.Errorf("got %q", got)
		}
	})
}
