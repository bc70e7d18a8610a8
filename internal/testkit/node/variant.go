package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/testenv"
)

// Edit makes another source of one: it is "" for a file that is not there. Edits are keyed by
// slash-separated paths in the module, or by absolute paths.
type Edit func(tb testing.TB, source string) string

// Instead replaces a text that must be in the source once.
func Instead(old, by string) Edit {
	return func(tb testing.TB, source string) string {
		tb.Helper()
		if n := strings.Count(source, old); n != 1 {
			tb.Fatalf("%q is in the source %d times, not once: the variant of the program needs another place to be made at", old, n)
		}
		return strings.Replace(source, old, by, 1)
	}
}

// Variant builds another version of cmd/shoal, from its source with some edits, and gives the path of the binary. The source
// itself is not touched: the compiler is shown the edited files in its place (go help build, -overlay).
func Variant(tb testing.TB, version string, edits map[string]Edit) string {
	tb.Helper()
	folder := tb.TempDir()
	replace := map[string]string{}
	for path, edit := range edits {
		at := path
		if !filepath.IsAbs(path) {
			at = testenv.Path(path)
		}
		source, err := os.ReadFile(at)
		if err != nil && !os.IsNotExist(err) {
			tb.Fatal(err)
		}
		replace[at] = filepath.Join(folder, strings.ReplaceAll(path, "/", "-"))
		if err := os.WriteFile(replace[at], []byte(edit(tb, string(source))), 0o600); err != nil {
			tb.Fatal(err)
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		tb.Fatal(err)
	}
	list := filepath.Join(folder, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		tb.Fatal(err)
	}
	binary := filepath.Join(folder, "shoal")
	if err := build(binary, *raced, "-X main.version="+version, "-overlay", list); err != nil {
		tb.Fatalf("build version %s of the node: %v", version, err)
	}
	return binary
}
