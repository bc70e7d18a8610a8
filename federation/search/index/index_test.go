package index

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/federation/search/sepia"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/searchtest"
)

type object = searchtest.Object

var bothHosts = Scope{Visible: map[string]int64{"a.example": 1, "b.example": 2}}

func openIndex(tb testing.TB, dir string) *Index {
	tb.Helper()
	x, err := Open(tb.Context(), dir)
	assert.NoError(tb, err)
	tb.Cleanup(func() { _ = x.Close() })
	return x
}

func video(n int, name string, fields ...any) object {
	return searchtest.Video("https://a.example", n, name, fields...)
}

func put(tb testing.TB, x *Index, kind sepia.Kind, pass int64, objects ...object) {
	tb.Helper()
	byInstance := map[int64][]Entry{}
	for _, o := range objects {
		data, _ := json.Marshal(o)
		item, err := sepia.Parse(kind, data)
		assert.NoError(tb, err)
		id := bothHosts.Visible[item.Owner().Host]
		byInstance[id] = append(byInstance[id], Entry{Item: item})
	}
	for id, entries := range byInstance {
		assert.NoError(tb, x.Put(tb.Context(), id, kind, pass, entries))
	}
}

// find returns the names that a JSON query finds, separated by "|".
func find(tb testing.TB, x *Index, kind sepia.Kind, query string) (names string, total int) {
	tb.Helper()
	q := sepia.Query{Count: 20}
	assert.NoError(tb, json.Unmarshal([]byte(query), &q))
	page, err := x.Search(tb.Context(), kind, &q, bothHosts)
	if err != nil {
		tb.Fatalf("%s: %v", query, err)
	}
	var all []string
	for _, data := range page.Data {
		var item struct{ Name, DisplayName string }
		assert.NoError(tb, json.Unmarshal(data, &item))
		if kind != sepia.Videos {
			item.Name = item.DisplayName
		}
		all = append(all, item.Name)
	}
	return strings.Join(all, "|"), page.Total
}

func expect(t *testing.T, x *Index, kind sepia.Kind, results map[string]string) {
	t.Helper()
	for query, want := range results {
		if got, _ := find(t, x, kind, query); got != want {
			t.Errorf("%s found %q, want %q", query, got, want)
		}
	}
}

func TestWordsAndFilters(t *testing.T) {
	x := openIndex(t, t.TempDir())
	put(t, x, sepia.Videos, 1,
		video(1, "Łódź boats", "tags", []string{"Sea Life", "wood"}, "category", object{"id": 15}, "language", object{"id": "pl"}, "views", 9),
		video(2, "Harbour", "description", "A boat, a rope.", "duration", 601, "nsfw", true, "licence", object{"id": 2}, "tags", []string{"wood"}),
		video(3, "東京の夜景", "isLive", true, "duration", 600, "originallyPublishedAt", "2019-05-01T00:00:00Z"),
		searchtest.Video("https://b.example", 4, "Old boat race"))
	put(t, x, sepia.Channels, 1, searchtest.Channel("https://a.example", "boats"), searchtest.Channel("https://b.example", "cars"))
	put(t, x, sepia.Playlists, 1, searchtest.Playlist("https://a.example", 1, "Best boats"))
	expect(t, x, sepia.Videos, map[string]string{
		`{}`:                                "Old boat race|東京の夜景|Harbour|Łódź boats",
		`{"search":"BOAT"}`:                 "Łódź boats|Old boat race|Harbour",
		`{"search":"lodz, boat!"}`:          "Łódź boats",
		`{"search":"boat car"}`:             "",
		`{"search":"sea"}`:                  "Łódź boats",
		`{"search":"東京"}`:                   "東京の夜景",
		`{"search":"夜"}`:                    "東京の夜景",
		`{"search":"京東"}`:                   "",
		`{"search":"boat OR \"x"}`:          "",
		`{"search":"__nsfw"}`:               "",
		`{"search":"*"}`:                    "",
		`{"nsfw":"true"}`:                   "Harbour",
		`{"search":"rope","nsfw":"false"}`:  "",
		`{"isLive":true}`:                   "東京の夜景",
		`{"categoryOneOf":[1,15,-1]}`:       "Łódź boats",
		`{"licenceOneOf":[2]}`:              "Harbour",
		`{"languageOneOf":["fr","pl"]}`:     "Łódź boats",
		`{"tagsOneOf":["sea life","x"]}`:    "Łódź boats",
		`{"tagsAllOf":["wood","Sea Life"]}`: "Łódź boats",
		`{"durationMin":601}`:               "Harbour",
		`{"host":"B.example"}`:              "Old boat race",
		`{"host":"c.example"}`:              "",

		`{"durationMin":100,"durationMax":600}`:                                 "東京の夜景",
		`{"startDate":"1990-01-01T02:00:00Z","endDate":"1990-01-01T03:00:00Z"}`: "東京の夜景|Harbour",
		`{"originallyPublishedEndDate":"2019-06-01T00:00:00Z"}`:                 "東京の夜景",
		`{"originallyPublishedStartDate":"2019-06-01T00:00:00Z"}`:               "",
		`{"blockedHosts":["a.example"]}`:                                        "Old boat race",
		`{"blockedHosts":["a.example"],"host":"a.example"}`:                     "",
		`{"blockedAccounts":["alice@a.example"]}`:                               "Old boat race",
		`{"uuids":["` + searchtest.UUID(2) + `"]}`:                              "Harbour",
		`{"sort":"name","start":1,"count":1}`:                                   "Old boat race",
		`{"sort":"-duration","count":2}`:                                        "Harbour|東京の夜景",
		`{"start":9000}`:                                                        "",
	})
	expect(t, x, sepia.Channels, map[string]string{`{"search":"boat"}`: "boats", `{"handles":["x","cars@b.example"]}`: "cars"})
	expect(t, x, sepia.Playlists, map[string]string{`{"search":"boat"}`: "Best boats", `{"sort":"createdAt"}`: "Best boats"})
}

// The old videos are outside the newest MaxResults matches.
func TestRankingOfCommonWords(t *testing.T) {
	x := openIndex(t, t.TempDir())
	all := []object{
		video(1, "First", "description", "boat knot"),
		video(2, "Popular boat", "views", 100_000),
		video(3, "Knot"),
		video(4, "German", "description", "boat", "language", object{"id": "de"}),
		video(5, "Viral", "description", "boat", "views", 900_000),
	}
	for n := range MaxResults + 50 {
		all = append(all, video(10+n, "Another boat", "description", "knot"))
	}
	put(t, x, sepia.Videos, 1, all...)
	expect(t, x, sepia.Videos, map[string]string{
		`{"search":"boat","count":2}`:                      "Popular boat|Another boat",
		`{"search":"knot","count":1}`:                      "Knot",
		`{"search":"boat","languageOneOf":["de"]}`:         "German",
		`{"search":"boat","count":2,"sort":"-views"}`:      "Viral|Popular boat",
		`{"search":"boat","count":1,"sort":"publishedAt"}`: "First",
	})
	put(t, x, sepia.Videos, 1, video(2, "Popular car", "views", 100_000))
	expect(t, x, sepia.Videos, map[string]string{`{"search":"boat","count":1}`: "Another boat"})
	if names, total := find(t, x, sepia.Videos, `{"search":"boat","start":999}`); names != "Another boat" || total != MaxResults {
		t.Errorf("the last page is %q of %d", names, total)
	}
}

func TestUpdateAndSweep(t *testing.T) {
	x := openIndex(t, t.TempDir())
	put(t, x, sepia.Videos, 1, video(1, "Kept"), video(2, "Old title"), video(3, "Deleted"), video(4, "Stream"))
	republished := video(4, "Stream", "publishedAt", searchtest.Published(0))
	put(t, x, sepia.Videos, 2, video(1, "Kept"), video(2, "New title"), republished, republished)
	assert.NoError(t, x.Sweep(t.Context(), 1, sepia.Videos, 2))
	expect(t, x, sepia.Videos, map[string]string{`{}`: "New title|Kept|Stream", `{"search":"old"}`: "", `{"search":"new"}`: "New title"})
	if totals, err := x.Totals(t.Context()); err != nil || totals[1][sepia.Videos] != 3 {
		t.Errorf("totals are %v, %v", totals, err)
	}
}

func TestOpenReplacesDamagedFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "odd ?#% name")
	assert.NoError(t, os.Mkdir(dir, 0o700))
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "index.db"), []byte(strings.Repeat("damaged ", 1000)), 0o600))
	x := openIndex(t, dir)
	put(t, x, sepia.Videos, 1, video(1, "Boat"))
	expect(t, x, sepia.Videos, map[string]string{`{"search":"boat"}`: "Boat"})
}

// FuzzSearch checks that any text is a valid query, and that a title finds its own video.
func FuzzSearch(f *testing.F) {
	for _, seed := range []string{`a" OR b*`, "NEAR(a b) NOT ^c", "ǅ İ ß ﬁ", "ภาษาไทย と 漢字abc", "\u0301\x00_"} {
		f.Add(seed)
	}
	x := openIndex(f, f.TempDir())
	f.Fuzz(func(t *testing.T, text string) {
		if text = strings.ToValidUTF8(text, ""); text == "" || len(text) > 120 {
			return
		}
		put(t, x, sepia.Videos, 1, video(1, text))
		page, err := x.Search(t.Context(), sepia.Videos, &sepia.Query{Search: text}, bothHosts)
		if err != nil || len(splitWords(text, false)) > 0 && page.Total != 1 {
			t.Errorf("%q found %d: %v", text, page.Total, err)
		}
	})
}
