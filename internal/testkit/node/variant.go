package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// Edit transforms a source file. Its source argument is "" if the file does not exist. In the map
// passed to Variant, each key is a slash-separated path in the module, or an absolute path.
type Edit func(tb testing.TB, source string) string

// ReplaceOnce returns an Edit that replaces old, which must occur exactly once.
func ReplaceOnce(old, replacement string) Edit {
	return func(tb testing.TB, source string) string {
		tb.Helper()
		if n := strings.Count(source, old); n != 1 {
			tb.Fatalf("%q occurs %d times in the source, not once; update the edit", old, n)
		}
		return strings.Replace(source, old, replacement, 1)
	}
}

// Variant builds cmd/shoal with edits applied and returns the binary's path. It leaves the source
// untouched by using an overlay (go help build, -overlay).
func Variant(tb testing.TB, version string, edits map[string]Edit) string {
	tb.Helper()
	folder := tb.TempDir()
	replace := map[string]string{}
	for path, edit := range edits {
		absPath := path
		if !filepath.IsAbs(path) {
			absPath = testenv.Path(path)
		}
		source, err := os.ReadFile(absPath)
		if err != nil && !os.IsNotExist(err) {
			tb.Fatal(err)
		}
		replace[absPath] = filepath.Join(folder, strings.ReplaceAll(path, "/", "-"))
		assert.NoError(tb, os.WriteFile(replace[absPath], []byte(edit(tb, string(source))), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	assert.NoError(tb, err)
	list := filepath.Join(folder, "overlay.json")
	assert.NoError(tb, os.WriteFile(list, overlay, 0o600))
	binary := filepath.Join(folder, "shoal")
	if err := build(binary, *useRace, "-X main.version="+version, "-overlay", list); err != nil {
		tb.Fatalf("build version %s of the node: %v", version, err)
	}
	return binary
}
