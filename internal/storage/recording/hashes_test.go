package recording

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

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
