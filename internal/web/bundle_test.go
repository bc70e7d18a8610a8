package web

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/internal/testkit/assert"
)

// hashedName matches a reference to an asset.
var hashedName = regexp.MustCompile(`/([\w-]+-[0-9A-Z]{8}\.(?:js|json|css|mp4|png|txt)\b)`)

func embeddedBundle(t testing.TB) *bundle {
	t.Helper()
	b, err := openBundle(dist)
	assert.NoError(t, err)
	return b
}

// TestBundleFiles expands every file, which the server does only on request.
func TestBundleFiles(t *testing.T) {
	b := embeddedBundle(t)
	files := slices.Concat(slices.Collect(maps.Values(b.pages)), slices.Collect(maps.Values(b.assets)), b.plugins)
	for _, f := range files {
		content, err := f.plain()
		if err != nil {
			t.Fatalf("%s: %v", f.path, err)
		}
		references := hashedName.FindAllSubmatch(content, -1)
		if f.texts != nil && len(references) == 0 {
			t.Errorf("%s loads no asset", f.path)
		}
		for _, match := range references {
			if b.assets[string(match[1])] == nil {
				t.Errorf("%s refers to the missing asset %s", f.path, match[1])
			}
		}
	}
}

// TestBundleSuitsGit checks what keeps a rebuild's difference small.
func TestBundleSuitsGit(t *testing.T) {
	entries, err := readArchive(dist)
	assert.NoError(t, err)
	for _, e := range entries {
		switch {
		case e.gzipped:
			if strings.Contains(e.id, "ui/") && !strings.HasSuffix(e.path, ".mp4") {
				t.Errorf("%s is compressed, although it is built from %s", e.path, e.id)
			}
		case strings.HasPrefix(e.path, "texts/"):
			// These name their language's scripts, once.
		case hashedName.Match(e.data):
			t.Errorf("%s contains %s instead of a placeholder", e.path, hashedName.Find(e.data))
		}
	}
}

func TestCrowdSharesOneCompression(t *testing.T) {
	f := embeddedBundle(t).pages["fr/watch"]
	results := make([][]byte, 20)
	var crowd sync.WaitGroup
	for i := range results {
		crowd.Go(func() {
			page, err := f.encode()
			if err != nil {
				t.Error(err)
			}
			results[i] = page.gzipped
		})
	}
	crowd.Wait()
	for _, result := range results {
		if &result[0] != &results[0][0] {
			t.Fatal("the page was compressed more than once")
		}
	}
	page, err := decompress(results[0])
	if err != nil || !bytes.Contains(page, []byte(`<html lang="fr">`)) {
		t.Errorf("got %.60q, error %v", page, err)
	}
}

// TestIncompleteBundle checks that a broken bundle fails at startup rather than on a viewer's
// request.
func TestIncompleteBundle(t *testing.T) {
	for name, archive := range map[string][]byte{
		"empty":         nil,
		"missing pages": []byte("0 pages/home.html -\n2 texts/en.json -\n\n{}"),
		"unknown kind":  slices.Concat([]byte("0 assets/x.exe x\n"), dist),
		"negative size": slices.Concat([]byte("-1 assets/x.js x\n"), dist),
		"truncated":     dist[:len(dist)-1],
		"too long":      slices.Concat(dist, []byte("x")),
	} {
		if _, err := openBundle(archive); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestExpand(t *testing.T) {
	texts := map[string]string{"title": "Direct", "empty": ""}
	names := map[string]string{"ui/a.ts": "a-12345678.js"}
	for template, want := range map[string]string{
		"plain":                               "plain",
		"<b>\x00title\x00</b>":                "<b>Direct</b>",
		"\x00empty\x00\x00ui/a.ts\x00":        "a-12345678.js",
		"\x00title\x00 title \x00title\x00":   "Direct title Direct",
		"an unknown key \x00other\x00":        "",
		"an unfinished placeholder \x00title": "",
	} {
		got, err := expand([]byte(template), texts, names)
		if string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, error %v; want %q", template, got, err, want)
		}
	}
}

func FuzzReadArchive(f *testing.F) {
	f.Add([]byte("5 assets/a.js a\n1 assets/b.js.gz b\n\nx\x00b\x00yz"))
	f.Fuzz(func(t *testing.T, archive []byte) {
		entries, err := readArchive(archive)
		if err != nil {
			return
		}
		var contents []byte
		for _, e := range entries {
			contents = append(contents, e.data...)
			if plain, _ := expand(e.data, map[string]string{"b": "b.js"}); bytes.IndexByte(plain, 0) >= 0 {
				t.Errorf("a placeholder remains in %q", plain)
			}
		}
		if _, want, _ := bytes.Cut(archive, []byte("\n\n")); !bytes.Equal(contents, want) {
			t.Errorf("the files hold %q, want %q", contents, want)
		}
	})
}

func BenchmarkOpenBundle(b *testing.B) {
	for b.Loop() {
		embeddedBundle(b)
	}
}

// BenchmarkFirstArrival measures the work that only the first viewer after a start causes.
func BenchmarkFirstArrival(b *testing.B) {
	for b.Loop() {
		files := embeddedBundle(b)
		page, err := files.pages["en/watch"].plain()
		assert.NoError(b, err)
		for _, match := range regexp.MustCompile(`(?:src|href)="/assets/([^"]+)`).FindAllSubmatch(page, -1) {
			_, err := files.assets[string(match[1])].encode()
			assert.NoError(b, err)
		}
	}
}
