// Package golden compares lines of test output with golden files in testdata. It rewrites the files
// when a test runs with -update.
package golden

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "rewrite testdata/*.golden")

// Lines compares lines with a file in the package's testdata. The advice text is printed on a
// mismatch, and should say what to do.
func Lines(t testing.TB, name string, lines []string, advice string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	text := strings.Join(lines, "\n") + "\n"
	if *update {
		write(t, path, text)
	}
	want, err := os.ReadFile(path)
	assert.NoError(t, err)
	if string(want) == text {
		return
	}
	recorded := map[string]bool{}
	for line := range strings.Lines(string(want)) {
		recorded[strings.TrimSpace(line)] = true
	}
	for _, line := range lines {
		if !recorded[line] {
			t.Errorf("added: %s", line)
		}
		delete(recorded, line)
	}
	for line := range recorded {
		t.Errorf("removed: %s", line)
	}
	t.Errorf("%s is out of date: %s", path, advice)
}

func write(t testing.TB, path, text string) {
	t.Helper()
	assert.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	assert.NoError(t, os.WriteFile(path, []byte(text), 0o644))
}
