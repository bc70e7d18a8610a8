package sepia

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/searchtest"
)

func encode(tb testing.TB, v any) []byte {
	tb.Helper()
	data, err := json.Marshal(v)
	assert.NoError(tb, err)
	return data
}

// captured returns the first item of a reply that was recorded from PeerTube 6.3.
func captured(tb testing.TB, name string) []byte {
	tb.Helper()
	data, err := os.ReadFile("testdata/" + name)
	assert.NoError(tb, err)
	if page := new(Page); json.Unmarshal(data, page) == nil && len(page.Data) > 0 {
		return page.Data[0]
	}
	return data
}

func TestParseCapturedReplies(t *testing.T) {
	for name, kind := range map[string]Kind{"videos-list.json": Videos, "video-origin-replay.json": Videos, "search-video-channels.json": Channels} {
		item, err := Parse(kind, captured(t, name))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := item.Owner().Handle(); got != "root@127.0.0.1:9001" {
			t.Errorf("%s: owner %s", name, got)
		}
		v, ok := item.(*Video)
		if !ok {
			continue
		}
		// PeerTube's client uses thumbnailUrl only if thumbnailPath is set.
		const origin = "http://127.0.0.1:9001"
		if v.ThumbnailPath == "" || v.ThumbnailURL != origin+v.ThumbnailPath || v.PreviewURL != origin+v.PreviewPath || v.EmbedURL != origin+v.EmbedPath {
			t.Errorf("%s: links %+v", name, v.Links)
		}
		if data, _ := json.Marshal(v.Thumbnails); !strings.Contains(string(data), `"aspectRatio":"16:9"`) {
			t.Errorf("%s: thumbnails %s", name, data)
		}
		if !strings.Contains(string(captured(t, name)), v.ShortUUID) || v.IsLocal {
			t.Errorf("%s: short UUID %s, local %v", name, v.ShortUUID, v.IsLocal)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	other := searchtest.Video("https://b.example", 1, "Other")
	for name, fields := range map[string][]any{
		"unlisted":                {"privacy", searchtest.Object{"id": 2}},
		"script URL":              {"url", "javascript:alert(1)"},
		"URL of another host":     {"url", other["url"]},
		"account of another host": {"account", other["account"]},
		"channel of another host": {"channel", other["channel"]},
		"path as UUID":            {"uuid", "../users"},
		"endless list":            {"thumbnails", make([]struct{}, 100_000)},
		"no name":                 {"name", nil},
		"text as number":          {"views", "many"},
	} {
		if item, err := Parse(Videos, encode(t, searchtest.Video("https://a.example", 1, "Boats", fields...))); err == nil {
			t.Errorf("%s: accepted %+v", name, item)
		}
	}
}

func TestPageIsBounded(t *testing.T) {
	for body, want := range map[string]int{ // -1 for no list
		`{"total":1}`: -1, `{"data":null}`: -1, `{"data":[]}`: 0, `{"data":[{},null,1]}`: 3,
		`{"data":[` + strings.Repeat("0,", 10_000) + `0]}`: maxPageItems,
	} {
		var page Page
		if err := json.Unmarshal([]byte(body), &page); err != nil || len(page.Data) != max(want, 0) || (page.Data == nil) != (want < 0) {
			t.Errorf("%.30s: %d items, %v; want %d", body, len(page.Data), err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(captured(f, "videos-list.json"))
	f.Add(captured(f, "search-video-channels.json"))
	f.Add(encode(f, searchtest.Playlist("https://a.example", 1, "Boats")))
	f.Add(encode(f, searchtest.Video("https://a.example", 1, "Boats", "description", strings.Repeat("é", 20_000), "thumbnailUrl", "data:x")))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, kind := range Kinds {
			item, err := Parse(kind, data)
			if err != nil {
				continue
			}
			if v, ok := item.(*Video); ok && v.ThumbnailURL != "" && parseURL(v.ThumbnailURL) == nil {
				t.Errorf("thumbnail %q", v.ThumbnailURL)
			}
			if stored, err := json.Marshal(item); err == nil && len(stored) > 100_000 {
				t.Errorf("stored %d bytes", len(stored))
			}
		}
	})
}
