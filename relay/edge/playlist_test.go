package edge

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

var playlistURL, _ = url.Parse("https://far.example/hls/1/master.m3u8")

var playlists = []struct{ text, want, files, lists string }{
	{"#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n0.m3u8\n", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n0.m3u8\n", "", "0.m3u8"},
	{"#EXTM3U\r\n#EXTINF:2,\r\n/hls/1/a.ts\r\n", "#EXTM3U\n#EXTINF:2,\na.ts\n", "a.ts", ""},
	{"#EXTM3U\n#EXT-X-MAP:URI=\"f.mp4\",BYTERANGE=\"9@0\"\n#EXTINF:2,\n#EXT-X-BYTERANGE:9@9\nf.mp4", "#EXTM3U\n#EXT-X-MAP:URI=\"f.mp4\",BYTERANGE=\"9@0\"\n#EXTINF:2,\n#EXT-X-BYTERANGE:9@9\nf.mp4\n", "f.mp4", ""},
	{"#EXTM3U\na63.ts\na64.ts\na064.ts\na0.ts\na.ts\n", "#EXTM3U\na63.ts\na64.ts\na064.ts\na0.ts\na.ts\n", "a.ts a0.ts a064.ts a63.ts a64.ts", ""},
	// External URLs, which the mirror must not fetch.
	{"#EXTM3U\n../2/a.ts\nsub/a.ts\n//other.example/a.ts\na.ts?x=1\n.a.ts\na.html\n", "#EXTM3U\nhttps://far.example/hls/2/a.ts\nhttps://far.example/hls/1/sub/a.ts\n" +
		"https://other.example/a.ts\nhttps://far.example/hls/1/a.ts?x=1\nhttps://far.example/hls/1/.a.ts\nhttps://far.example/hls/1/a.html\n", "", ""},
	{"#EXTM3U\njavascript:alert(1)\n#EXT-X-KEY:METHOD=AES-128,URI=\"file:///etc/passwd\"\n", "#EXTM3U\n\n#EXT-X-KEY:METHOD=AES-128,URI=\"\"\n", "", ""},
	// Features that only the origin supports.
	{"#EXTM3U\n#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES\n#EXT-X-PART-INF:PART-TARGET=1\n#EXT-X-PART:URI=\"p.mp4\",DURATION=1\na.ts\n", "#EXTM3U\na.ts\n", "a.ts", ""},
}

// names returns the files of a set, sorted.
func (f fileSet) names() (all []string) {
	for s, m := range f {
		for i := range uint64(seriesLength) {
			if s.extension == "" && i == 0 {
				all = append(all, s.stem)
			} else if m.bits>>i&1 != 0 {
				all = append(all, fmt.Sprint(s.stem, s.first+i, s.extension))
			}
		}
	}
	slices.Sort(all)
	return all
}

// unrelatedFiles returns playlist lines for n files, each in a series of its own.
func unrelatedFiles(n int) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, "%d.ts\n", i*seriesLength)
	}
	return lines.String()
}

func TestParse(t *testing.T) {
	for _, tc := range playlists {
		got, err := parsePlaylist(playlistURL, tc.text)
		if err != nil || got.text != tc.want || strings.Join(got.files.names(), " ") != tc.files || strings.Join(got.playlists, " ") != tc.lists {
			t.Errorf("%q: %q, files %q, lists %q, %v", tc.text, got.text, got.files.names(), got.playlists, err)
		}
	}
	if _, err := parsePlaylist(playlistURL, "<html>"); err == nil {
		t.Error("an HTML page was parsed as a playlist")
	}
}

// TestParseLong covers playlists that would grow when rewritten.
func TestParseLong(t *testing.T) {
	deep, err := url.Parse("https://far.example/" + strings.Repeat("folder/", 250) + "master.m3u8")
	assert.NoError(t, err)
	for _, line := range []string{"a\nb\n", unrelatedFiles(2 * maxSeries), "#EXT-X-MAP:URI=\"a\"\n"} {
		if got, err := parsePlaylist(deep, "#EXTM3U\n"+strings.Repeat(line, maxPlaylistSize/len(line))); err == nil || got.text != "" {
			t.Errorf("%q: %d bytes, %v", line, len(got.text), err)
		}
	}
	got, err := parsePlaylist(deep, "#EXTM3U\n"+unrelatedFiles(maxSeries)+"b.ts\n")
	if err != nil || len(got.files) != maxSeries || !strings.HasSuffix(got.text, "\n"+deep.JoinPath("../b.ts").String()+"\n") {
		t.Errorf("%d files, %v", len(got.files), err)
	}
}

func FuzzParse(f *testing.F) {
	for _, tc := range playlists {
		f.Add(tc.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parsePlaylist(playlistURL, text)
		if err != nil {
			return
		}
		for _, name := range slices.Concat(got.files.names(), got.playlists) {
			if strings.ContainsAny(name, "/%?#") || strings.HasPrefix(name, ".") || playlistURL.JoinPath("..", name).Host != playlistURL.Host {
				t.Errorf("%q would be fetched", name)
			}
		}
		again, err := parsePlaylist(playlistURL, got.text)
		if err != nil || again.text != got.text {
			t.Errorf("%q reparses as %q: %v", got.text, again.text, err)
		}
	})
}

func FuzzParseRange(f *testing.F) {
	f.Add("bytes 0-9/10")
	f.Add("bytes 0-9/*")
	f.Fuzz(func(t *testing.T, s string) {
		if size, err := parseRange(s, 0, 10); err == nil && (size < 10 || size > maxFileSize) {
			t.Errorf("%q: %d", s, size)
		}
	})
}
