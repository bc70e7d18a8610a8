// Package smalldisk provides small file systems for testing full disks. The test continues in a
// child process with its own mount namespace, so the file system disappears even if the process is
// killed.
package smalldisk

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"shoal/internal/testkit/assert"
)

// Fill uses up all free space on folder's file system. The returned function releases it.
func Fill(t *testing.T, folder string) (free func()) {
	t.Helper()
	path := filepath.Join(folder, "filler")
	f, err := os.Create(path)
	assert.NoError(t, err)
	defer f.Close()
	// Write until the disk is full, then repeat with smaller writes to use up the rest.
	for size := 64 << 10; size > 0; size /= 2 {
		b := make([]byte, size)
		for err = nil; err == nil; {
			_, err = f.Write(b)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
}
