package fsm

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestNothingIsMappedForWriting checks that readers never write to disk. On a hung disk that would
// block the whole process.
func TestNothingIsMappedForWriting(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	m := openAt(t, path)
	_, _, err := m.Hash(t.Context())
	assert.NoError(t, err)
	if _, err := os.Stat(path + "-shm"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a shared-memory file exists (%v)", err)
	}
}
