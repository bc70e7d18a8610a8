package uploads

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf8"
)

func wavChunk(id, content string) string {
	size := binary.LittleEndian.AppendUint32(nil, uint32(len(content)))
	return id + string(size) + content + strings.Repeat("\x00", len(content)%2)
}

func wavWith(chunks ...string) string {
	return wavChunk("RIFF", "WAVE"+wavChunk("fmt ", strings.Repeat("\x00", 16))+strings.Join(chunks, ""))
}

func cartChunk(artist, title string) string {
	content := make([]byte, 2048)
	copy(content, "0101")
	copy(content[4:], title)
	copy(content[68:], artist)
	return wavChunk("cart", string(content))
}

func TestCartChunk(t *testing.T) {
	cart, audio, long := cartChunk("Test artist", "Test title"), wavChunk("data", "odd"), strings.Repeat("a", 64)
	for name, tt := range map[string]struct {
		file   string
		probed trackTags
		want   string
	}{
		"before the audio":  {file: wavWith(cart, audio), want: "Test artist - Test title"},
		"after the audio":   {file: wavWith(audio, cart), want: "Test artist - Test title"},
		"full field":        {file: wavWith(cartChunk("B", long)), want: "B - " + long},
		"padding":           {file: wavWith(cartChunk("B   ", "A\x00old title")), want: "B - A"},
		"Windows-1252":      {file: wavWith(cartChunk("H\xe9l\xe8ne", "\xc9t\xe9")), want: "Hélène - Été"},
		"beside other tags": {file: wavWith(cart), probed: trackTags{Title: "Other"}, want: "Test artist - Other"},
		"too short":         {file: wavWith(wavChunk("cart", "0101A"), wavChunk("data", long+long))},
		"cut off":           {file: wavWith(cart)[:80]},
	} {
		var r probeResult
		r.Format.Tags = tt.probed
		if got := r.tags(strings.NewReader(tt.file), "wav", "012345_001").Name(); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func FuzzCart(f *testing.F) {
	f.Add(wavWith(wavChunk("data", "odd"), cartChunk("H\xe9l\xe8ne", "Tides")))
	f.Fuzz(func(t *testing.T, file string) {
		if got := tagsOf(file, "file"); !utf8.ValidString(got.Artist + got.Title) {
			t.Errorf("got %q", got)
		}
	})
}
