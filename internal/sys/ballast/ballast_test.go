package ballast

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func TestWriteFileOnFullDisk(t *testing.T) {
	smalldisk.Run(t, FullSize+1<<20, func(t *testing.T, dir string) {
		assert.NoError(t, Fill(dir))
		smalldisk.Fill(t, dir)
		path := filepath.Join(dir, "small.json")
		for i := range 100 {
			assert.NoError(t, WriteFile(path, fmt.Append(nil, i)))
		}
		if used := FullSize - Size(dir); used == 0 || used > 4*firstStepBytes {
			t.Errorf("rewriting a small file has used %d bytes of the ballast", used)
		}

		if err := WriteFile(path, make([]byte, 2*FullSize)); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("a file that is larger than the ballast: got %v, want ENOSPC", err)
		}
		if text, err := os.ReadFile(path); strings.TrimSpace(string(text)) != "99" {
			t.Errorf("after a failed write, the file has %q: %v", text, err)
		}
	})
}
