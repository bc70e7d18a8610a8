package atomicfile

import (
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestWrite(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "state.json")
	for _, content := range []string{"old and long", "new"} {
		assert.NoError(t, Write(path, []byte(content), 0o640))
		got, err := os.ReadFile(path)
		if err != nil || string(got) != content {
			t.Errorf("got %q, %v", got, err)
		}
	}
	if i, err := os.Stat(path); err != nil || i.Mode().Perm() != 0o640 {
		t.Errorf("mode %v, %v", i.Mode(), err)
	}
	if all, err := os.ReadDir(dir); err != nil || len(all) != 1 {
		t.Errorf("extra files in the directory: %v, %v", all, err)
	}
}

func TestFailureLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "state.json")
	assert.NoError(t, os.MkdirAll(filepath.Join(path, "in the way"), 0o700))
	if err := Write(path, []byte("x"), 0o600); err == nil {
		t.Fatal("a folder was replaced by a file")
	}
	if all, err := os.ReadDir(dir); err != nil || len(all) != 1 {
		t.Errorf("files were left behind: %v, %v", all, err)
	}
	if err := Write(filepath.Join(dir, "nowhere", "state.json"), nil, 0o600); err == nil {
		t.Error("a file was written into a missing directory")
	}
}
