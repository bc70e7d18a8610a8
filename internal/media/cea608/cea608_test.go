package cea608

import (
	"cmp"
	"slices"
	"strings"
	"testing"
)

const (
	load, show, erase, rollUp, enter, back = "\x14\x20", "\x14\x2f", "\x14\x2c", "\x14\x25", "\x14\x2d", "\x14\x21"
	row14, row15                           = "\x14\x40", "\x14\x60"
)

func TestDecode(t *testing.T) {
	if len(basic) != 96 || len(special) != 16 || len(extended[0]) != 32 || len(extended[1]) != 32 {
		t.Fatal("a character set has the wrong size")
	}
	for _, tt := range []struct {
		name, pairs string
		want        []string
	}{
		{"pop-on", load + load + row15 + "down" + row14 + "up" + show + show + erase, []string{"", "up\ndown", ""}},
		{"not shown yet", load + "wait", nil},
		{"growing pop-on", load + row14 + "go" + row15 + "on" + show + row14 + "on" + row15 + "up" + show, []string{"", "go\non", "up"}},
		{"roll-up", rollUp + "one twoo" + back + back + enter + "go", []string{"one", "two", "go"}},
		{"accents", rollUp + "caf\x5c u\x12\x25\x11\x37", []string{"café", "ü♪"}},
		{"accents that replace a space", rollUp + "f \x12\x25\x12\x25r sch \x13\x33n  \x00\x12\x25bt", []string{"für", "schön", "übt"}},
		{"interrupted repeat", load + row14 + "up" + show + load + show, []string{"", "up"}},
		{"parity", "\x94\x25\xc8\xe9", []string{"Hi"}},
		{"CC2", rollUp + "on\x1c\x25no" + rollUp + "ly", []string{"only"}},
		{"text service", "\x14\x2ano", nil},
	} {
		var d Decoder
		if got := append(d.Decode([]byte(tt.pairs)), d.Flush()...); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// TestRevisedScreens separates screens with "|" and rows with "/". In the result, "|" clears the screen.
func TestRevisedScreens(t *testing.T) {
	for _, tt := range []struct{ name, screens, want string }{
		{"last word", "good morning|good morning and well|good morning and welcome to/day too|good morning and welcome to/day two of", "good morning and well welcome to day too two of"},
		{"first update", "today we will here|today we will hear talks", "today we will here hear talks"},
		{"scrolled", "a b c|a b c/d e f/g hour|d e f/g our/talk", "a b c d e f g hour our talk"},
		{"scrolled by words", "a b c d e f g|c d e f g h", "a b c d e f g h"},
		{"middle", "we|we sea the boats come|we see the boats come in", "we sea the boats come in"},
		{"punctuation", "hello|hello all of you|Hello, all of you.|Hello, all of you. Sit", "hello all of you Sit"},
		{"withdrawn word", "so we|so we go uh|so we go|so we go on", "so we go uh on"},
		{"next sentence", "we go|we go home|we stay here", "we go home | we stay here"},
		{"similar captions", "I do not know.|I do not care at all.", "I do not know. | I do not care at all."},
		{"numbered captions", "This is caption 1|This is caption 2", "This is caption 1 | This is caption 2"},
		{"empty screen", "one||one", "one | | one"},
	} {
		var d Decoder
		var out []string
		for screen := range strings.SplitSeq(tt.screens, "|") {
			pairs := load
			for i, row := range strings.Split(screen, "/") {
				pairs += []string{"\x11\x40", row14, row15}[i] + row + "\x00"[:len(row)%2]
			}
			for _, text := range d.Decode([]byte(pairs + show + show)) {
				out = append(out, cmp.Or(text, "|"))
			}
		}
		if got := strings.Join(out[1:], " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(load + row14 + "up" + show + rollUp + "go"))
	f.Fuzz(func(t *testing.T, pairs []byte) {
		for _, text := range new(Decoder).Decode(pairs) {
			if len([]rune(text)) > 15*(maxRowLength+1) {
				t.Errorf("%q exceeds the screen", text)
			}
		}
	})
}
