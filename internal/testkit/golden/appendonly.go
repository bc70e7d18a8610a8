package golden

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// AppendOnly checks that a set of lines only ever grows. It compares the lines with a file in the
// package's testdata, which lists things that must stay for compatibility. A recorded line that is
// no longer present fails the test, even with -update. A new line fails the test until -update has
// recorded it. Order and duplicates do not matter.
func AppendOnly(t testing.TB, name string, lines []string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	text, err := os.ReadFile(path)
	if err != nil && !(*update && errors.Is(err, fs.ErrNotExist)) {
		t.Fatal(err)
	}
	recorded := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	for _, line := range recorded {
		if !slices.Contains(lines, line) {
			t.Errorf("%s: %q was removed or changed; restore it, because users depend on it", path, line)
		}
	}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, lines))))
	if *update {
		write(t, path, strings.Join(all, "\n")+"\n")
		return
	}
	for _, line := range all {
		if !slices.Contains(recorded, line) {
			t.Errorf("%s: %q is new; run this test with -update to record it", path, line)
		}
	}
}
