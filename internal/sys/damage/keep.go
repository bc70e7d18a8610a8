package damage

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"shoal/internal/sys/atomicfile"
)

// keptDir has a numbered directory for each repair. The newest is exempt from the limits.
const (
	keptDir      = "damaged"
	maxKept      = 10
	maxKeptBytes = 128 << 20
)

// Keep preserves files that are about to be replaced or removed; they must not be changed in place
// afterwards. It returns their new directory relative to dataDir, or "" if none could be kept.
// Keep also deletes the oldest kept directories once they exceed maxKept or maxKeptBytes.
func Keep(dataDir string, paths ...string) string {
	root := filepath.Join(dataDir, keptDir)
	entries, _ := os.ReadDir(root)
	var numbers []int
	next := 1
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			numbers, next = append(numbers, n), max(next, n+1)
		}
	}
	dir := filepath.Join(root, strconv.Itoa(next))
	if os.MkdirAll(dir, 0o700) != nil {
		return ""
	}
	for _, path := range paths {
		_ = linkOrCopy(path, filepath.Join(dir, filepath.Base(path))) // it may be missing
	}
	if os.Remove(dir) == nil { // succeeds only if it is empty
		return ""
	}
	// Go from the newest earlier directory to the oldest, and delete those beyond the limits.
	slices.Sort(numbers)
	size := dirSize(dir)
	for i, n := range slices.Backward(numbers) {
		old := filepath.Join(root, strconv.Itoa(n))
		size += dirSize(old)
		newerCount := len(numbers) - i // includes the directory that was just created
		if size > maxKeptBytes || newerCount >= maxKept {
			_ = os.RemoveAll(old)
		}
	}
	return filepath.Join(keptDir, strconv.Itoa(next))
}

// linkOrCopy prefers a hard link, which needs no space and does not read the damaged sector.
func linkOrCopy(from, to string) error {
	if os.Link(from, to) == nil {
		return nil
	}
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	return atomicfile.WriteFunc(to, 0o600, func(w io.Writer) error {
		_, err := io.Copy(w, f)
		return err
	})
}

func dirSize(dir string) (size int64) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}
