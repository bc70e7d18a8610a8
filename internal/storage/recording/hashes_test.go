package recording

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestShrinkHashCacheKeepsTheNewest(t *testing.T) {
	dir := t.TempDir()
	path, key, sum := filepath.Join(dir, HashCache), digest{1}, digest{2}
	if err := os.WriteFile(path, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	cacheHash(dir, key, sum)
	shrinkHashCache(dir)
	if b, err := os.ReadFile(path); err != nil || len(b) != 1<<19 || parseHashCache(b)[key] != sum {
		t.Errorf("%d bytes are left, want 512 KiB with the last record: %v", len(b), err)
	}
}

// FuzzHashCache checks that a record is found after any leftovers of an interrupted write.
func FuzzHashCache(f *testing.F) {
	dir, key, sum := f.TempDir(), digest{1}, digest{2}
	cacheHash(dir, key, sum)
	record, err := os.ReadFile(filepath.Join(dir, HashCache))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(record[:40])
	f.Add(make([]byte, 200))
	f.Fuzz(func(t *testing.T, junk []byte) {
		// The junk may borrow from the first copy to complete a record of its own.
		if got := parseHashCache(slices.Concat(junk, record, record))[key]; got != sum {
			t.Errorf("got %x, want %x", got, sum)
		}
	})
}
