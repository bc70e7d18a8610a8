package fsm

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/iotest"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// FuzzWAL checks that a truncated WAL is intact, and that a change before its last frame is not.
func FuzzWAL(f *testing.F) {
	m, err := Open(filepath.Join(f.TempDir(), "state.db"), state.NewRegistry(), Options{})
	assert.NoError(f, err)
	defer m.Close()
	good, err := os.ReadFile(m.path + "-wal")
	assert.NoError(f, err)
	for _, offset := range []uint16{0, 3, 9, 20, 36, 42, 50, 5000} {
		f.Add(offset, byte(1))
	}
	f.Fuzz(func(t *testing.T, offset uint16, mask byte) {
		b := bytes.Clone(good)
		if damaged, hasGap := inspectWAL(bytes.NewReader(b[:int(offset)%len(b)])); damaged || hasGap {
			t.Error("a truncated WAL is reported as damaged")
		}
		at := int(offset) % (len(b) - walFrameHeaderSize - 4096)
		if damaged, _ := inspectWAL(io.MultiReader(bytes.NewReader(b[:at]), iotest.ErrReader(syscall.EIO))); !damaged {
			t.Error("an unreadable WAL is reported as intact")
		}
		b[at] ^= mask
		if damaged, hasGap := inspectWAL(bytes.NewReader(b)); damaged != (mask != 0 && at < walHeaderSize) || hasGap != (mask != 0 && !damaged) {
			t.Errorf("damaged = %v, gap = %v", damaged, hasGap)
		}
	})
}
