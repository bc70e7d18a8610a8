package m3u8

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestSteered(t *testing.T) {
	variants := []Variant{
		{URI: "main.m3u8", Bandwidth: 2_812_345, Codecs: "avc1.64001f,mp4a.40.2", Width: 1280, Height: 720, FrameRate: 25},
		{URI: "audio.m3u8", Bandwidth: 130_000, Codecs: "mp4a.40.2"},
	}
	text := AppendSteered([]byte("before"), "steering.json", []Pathway{{"0b8e52f0", ""}, {"1c9f63a1", "https://b.example/hls/"}}, variants...)
	golden(t, "steered", text[len("before"):])
	// The first pathway matches the playlist of a standalone node.
	var own []string
	for line := range strings.Lines(string(text[len("before"):])) {
		if !strings.HasPrefix(line, "#EXT-X-CONTENT-STEERING") && !strings.Contains(line, "1c9f63a1") && !strings.Contains(line, "https:") {
			own = append(own, strings.Replace(line, `,PATHWAY-ID="0b8e52f0"`, "", 1))
		}
	}
	if want := string(AppendMultivariant(nil, variants...)); strings.Join(own, "") != want {
		t.Errorf("the first pathway is\n%s\nwant\n%s", strings.Join(own, ""), want)
	}
}

// TestAppendPathways checks that adding pathways to an existing playlist gives the same text, and
// that invalid playlists are refused.
func TestAppendPathways(t *testing.T) {
	variants := []Variant{
		{URI: "x-main.m3u8", Bandwidth: 2_812_345, Codecs: "avc1.64001f,mp4a.40.2", Width: 1280, Height: 720, FrameRate: 25},
		{URI: "x-audio.m3u8?videoFileToken=a.b", Bandwidth: 130_000, Codecs: "mp4a.40.2"},
	}
	ways := []Pathway{{"0b8e52f0", ""}, {"1c9f63a1", "https://b.example/hls/"}}
	plain := AppendMultivariant(nil, variants...)
	got, ok := AppendPathways([]byte("before"), plain, "x-steering.json", ways)
	if want := "before" + string(AppendSteered(nil, "x-steering.json", ways, variants...)); string(got) != want || !ok {
		t.Errorf("%v:\n%s\nwant\n%s", ok, got, want)
	}
	for name, text := range map[string]string{
		"nothing":          "",
		"no variant":       multivariantHead,
		"a media playlist": "#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:2\n",
		"steered":          string(got[len("before"):]),
		"a pathway":        multivariantHead + "#EXT-X-STREAM-INF:BANDWIDTH=1,PATHWAY-ID=\"a\"\nx.m3u8\n",
		"elsewhere":        multivariantHead + "#EXT-X-STREAM-INF:BANDWIDTH=1\nhttps://x.example/x.m3u8\n",
		"above":            multivariantHead + "#EXT-X-STREAM-INF:BANDWIDTH=1\n../x.m3u8\n",
		"cut short":        multivariantHead + "#EXT-X-STREAM-INF:BANDWIDTH=1\nx.m3u8",
		"no URI":           multivariantHead + "#EXT-X-STREAM-INF:BANDWIDTH=1\n#EXT-X-STREAM-INF:BANDWIDTH=2\n",
	} {
		if got, ok := AppendPathways([]byte("before"), []byte(text), "s", ways); ok || string(got) != "before" {
			t.Errorf("%s: %v:\n%s", name, ok, got)
		}
	}
}

func FuzzAppendPathways(f *testing.F) {
	f.Add(AppendMultivariant(nil, Variant{URI: "a.m3u8", Bandwidth: 1, Codecs: "mp4a.40.2"}))
	f.Add([]byte(multivariantHead + "#EXT-X-STREAM-INF:\n\n"))
	f.Fuzz(func(t *testing.T, playlist []byte) {
		got, ok := AppendPathways(nil, playlist, "s", []Pathway{{"a", ""}, {"b", "https://b.example/"}})
		if !ok {
			return
		}
		// The pathways add two lines for each variant, and the one that names the server.
		if n, was := strings.Count(string(got), "\n"), strings.Count(string(playlist), "\n"); n != 2*was-1 {
			t.Errorf("%q has become %q", playlist, got)
		}
	})
}

func TestManifestText(t *testing.T) {
	for _, m := range []SteeringManifest{
		{10, "steering.json?videoFileToken=a.b~c%2B", []string{"0b8e52f0", "a.b-c_D"}},
		{300, "https://b.example:8443/steering.json", []string{"x"}},
	} {
		var got map[string]any
		assert.NoError(t, json.Unmarshal(AppendSteeringManifest(nil, &m), &got))
		want := map[string]any{"VERSION": 1.0, "TTL": float64(m.TTL), "RELOAD-URI": m.Reload, "PATHWAY-PRIORITY": []any{}}
		for _, id := range m.Priority {
			want["PATHWAY-PRIORITY"] = append(want["PATHWAY-PRIORITY"].([]any), id)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%v; want %v", got, want)
		}
	}
}

func TestIsPathway(t *testing.T) {
	for s, want := range map[string]bool{
		"": false, "a": true, "A.b-c_9": true, "a b": false, `a"`: false, "a,b": false, "é": false, strings.Repeat("a", 64): true, strings.Repeat("a", 65): false,
	} {
		if IsPathwayID(s) != want {
			t.Errorf("%q: %v", s, !want)
		}
	}
}
