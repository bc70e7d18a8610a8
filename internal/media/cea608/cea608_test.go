package cea608

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	load, show, erase, enter, back = "\x14\x20", "\x14\x2f", "\x14\x2c", "\x14\x2d", "\x14\x21"
	roll, paint                    = "\x14\x25", "\x14\x29"
	row13, row14, row15            = "\x13\x60", "\x14\x40", "\x14\x60"
)

// corrected applies the corrections, as a reader does. An empty string stands for a cleared screen.
func corrected(t *testing.T, pieces []Piece) (all []string) {
	t.Helper()
	texts := map[int]string{}
	for _, p := range pieces {
		for _, c := range p.Corrections {
			if texts[c.ID] == "" {
				t.Fatalf("piece %d corrects %d, which has no text", p.ID, c.ID)
			}
			texts[c.ID] = c.Text
		}
		texts[p.ID] = p.Text
	}
	for _, p := range pieces {
		if clears := p.Text == "" && p.Corrections == nil; clears || texts[p.ID] != "" {
			all = append(all, texts[p.ID])
		}
	}
	return all
}

// pad makes text a whole number of pairs.
func pad(text string) string { return text + "\x00"[:len(text)%2] }

// backspaces returns n backspaces. Each is sent twice, like any control code.
func backspaces(n int) string { return strings.Repeat(back+back, n) }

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
		{"roll-up", roll + "one twoo" + back + back + enter + "go", []string{"one", "two", "go"}},
		{"accents", roll + "caf\x5c u\x12\x25\x11\x37", []string{"café", "ü♪"}},
		{"accents that replace a space", roll + "f \x12\x25\x12\x25r sch \x13\x33n  \x00\x12\x25bt", []string{"für", "schön", "übt"}},
		{"interrupted repeat", load + row14 + "up" + show + load + show, []string{"", "up"}},
		{"parity", "\x94\x25\xc8\xe9", []string{"Hi"}},
		{"CC2", roll + "on\x1c\x25no" + roll + "ly", []string{"only"}},
		{"text service", "\x14\x2ano", nil},
		{"backspaces", roll + pad("and well to ") + backspaces(5) + "come to us", []string{"and", "welcome", "to", "us"}},
		{"withdrawn word", roll + pad("go uh ") + backspaces(3), []string{"go"}},
		{"repeated rows", roll + row15 + pad("no no") + enter + row15 + pad("no no"), []string{"no", "no", "no", "no"}},
		{"no carriage returns", roll + strings.Repeat("and ", 40), slices.Repeat([]string{"and"}, 40)},
		{"indented address", roll + "go" + "\x14\x72" + "on", []string{"go", "on"}},
		{"erased roll-up", roll + "go" + erase + "go", []string{"go", "", "go"}},
		{
			"rewritten row", roll + row15 + pad("good mourning") + row15 + pad("good morning and well") + row15 + pad("good morning and welcome") + enter + "in",
			[]string{"good", "morning and", "welcome", "in"},
		},
		{
			"repainted rows", paint + row14 + pad("we will") + row15 + "sea the " + row14 + pad("we will") + row15 + pad("see the boats"),
			[]string{"we", "will", "see", "the", "boats"},
		},
		{"erased and repainted", paint + row15 + pad("good mourning") + erase + row15 + "good morning all", []string{"good", "morning all"}},
		{"painted over", paint + row15 + pad("Hello.") + row15 + pad("Sit down."), []string{"Hello.", "", "Sit down."}},
	} {
		var d Decoder
		pieces := append(d.Decode([]byte(tt.pairs), 0), d.Pause(time.Minute)...)
		if got := corrected(t, pieces); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// transcribe sends a screen each second. "/" separates its rows, and "~" delays it by 5 s. In the
// result, "|" clears the screen. The prefix is sent before each "end of caption".
func transcribe(t *testing.T, screens []string, prefix string) string {
	t.Helper()
	var d Decoder
	var pieces []Piece
	var at time.Duration
	for _, screen := range screens {
		at += time.Second
		screen, isDelayed := strings.CutPrefix(screen, "~")
		if isDelayed {
			at += 5 * time.Second
		}
		pairs := load
		for i, row := range strings.Split(screen, "/") {
			pairs += []string{"\x11\x40", row13, row14, row15}[i] + pad(row)
		}
		pieces = append(pieces, d.Decode([]byte(pairs+prefix), at)...)
		pieces = append(pieces, d.Decode([]byte(show+show), at+80*time.Millisecond)...)
	}
	var out []string
	for _, text := range corrected(t, pieces)[1:] {
		out = append(out, strings.Fields(cmp.Or(text, "|"))...)
	}
	return strings.Join(out, " ")
}

func TestRevisedScreens(t *testing.T) {
	for _, tt := range []struct{ name, screens, want string }{
		{"each screen", "good mourning|good morning and well|good morning and welcome to the hall", "good morning and welcome to the hall"},
		{"last word", "good morning|good morning and well|good morning and welcome to/day too|good morning and welcome to/day two of", "good morning and welcome to day two of"},
		{"first update", "today we will here|today we will hear talks", "today we will hear talks"},
		{"no word added", "good mourning|good morning", "good morning"},
		{"part of a word", "wel|welcome to|welcome to the ha|welcome to the hall", "welcome to the hall"},
		{"first word", "so|so the|though the sea is|though the sea is calm", "though the sea is calm"},
		{"joined words", "in|in to the|in to the deep blue sea|into the deep blue sea we go", "into the deep blue sea we go"},
		{"other words", "how|how to|how to wreck a nice beach|how to recognize speech|how to recognize speech well", "how to recognize speech well"},
		{"scrolled", "a b c|a b c/d e f/g hour|d e f/g our/talk", "a b c d e f g our talk"},
		{"scrolled by words", "a b c d e f g|c d e f g h", "a b c d e f g h"},
		{"scrolled back", "we begin|we begin at nine/and then we have/a launch|and then we have/a launch brake/uh|we begin at nine/and then we have/a lunch break", "we begin at nine and then we have a lunch break"},
		{"middle", "we|we sea the boats come|we see the boats come in", "we see the boats come in"},
		{"punctuation", "hello|hello all of you|Hello, all of you.|Hello, all of you. Sit", "Hello, all of you. Sit"},
		{"a period on each screen", "Good mourning.|Good morning and well.|Good morning, and welcome.", "Good morning, and welcome."},
		{"number", "it|it costs twenty|it costs twenty five|it costs 25 dollars", "it costs 25 dollars"},
		{"withdrawn word", "so we|so we go uh|so we go|so we go on", "so we go on"},
		{"sent three times", "go|go|go|go on|go on|~go on", "go on"},

		{"repeated word", "it is very|it is very very|it is very very very good", "it is very very very good"},
		{"repeated rows", "no no|no no/no no|no no/no|no no/no no|no no/no", "no no no no no no no"},
		{"repeated sentence", "thank|thank you very much|thank|thank you|thank you all", "thank you very much | thank you all"},
		{"repeated beginning", "I have|I have a dream today.|I have a dream|I have a dream that", "I have a dream today. | I have a dream that"},
		{"repeated later", "Thank you.|~Thank you.", "Thank you. | Thank you."},
		{"repeated across captions", "I told him/no|no way/at all", "I told him no | no way at all"},
		{"short answer", "are|are we on|yes|we start now", "are we on | yes | we start now"},
		{"next sentence", "we go|we go home|we stay here", "we go home | we stay here"},
		{"similar captions", "I do not know.|I do not care at all.", "I do not know. | I do not care at all."},
		{"long similar captions", "We shall meet on the beaches.|We shall meet on the/landing grounds.", "We shall meet on the beaches. | We shall meet on the landing grounds."},
		{"lyrics", "the long day is over|~the long day is on my mind", "the long day is over | the long day is on my mind"},
		{"numbered captions", "This is caption 9|This is caption 10|This is caption 11", "This is caption 9 | This is caption 10 | This is caption 11"},
		{"empty screen", "one||one", "one | | one"},
	} {
		screens := strings.Split(tt.screens, "|")
		if got := transcribe(t, screens, ""); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
		if tt.name == "sent three times" {
			continue // erasing a caption and showing it again repeats it
		}
		if got := transcribe(t, screens, erase); got != tt.want {
			t.Errorf("%s, with each screen erased: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(load + row14 + "up" + show + row14 + "up to" + show + roll + "go on " + back + row15 + "go" + paint + "a " + erase + "b "))
	f.Fuzz(func(t *testing.T, pairs []byte) {
		var d Decoder
		pieces := append(d.Decode(pairs, 0), d.Pause(time.Minute)...)
		for _, text := range corrected(t, pieces) {
			if len([]rune(text)) > len(pairs) {
				t.Errorf("%q exceeds the input", text)
			}
		}
	})
}
