package recording

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestShrinkHashCacheKeepsTheNewest(t *testing.T) {
	dir := t.TempDir()
	path, key, sum := filepath.Join(dir, HashCacheFile), digest{1}, digest{2}
	assert.NoError(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	cacheHash(dir, key, sum)
	shrinkHashCache(dir)
	if b, err := os.ReadFile(path); err != nil || len(b) != 1<<19 || parseHashCache(b)[key] != sum {
		t.Errorf("%d bytes are left, want 512 KiB with the last record: %v", len(b), err)
	}
}

func TestPrepareHashesKeepsOnlyTheCurrentTrim(t *testing.T) {
	const segments = 6
	rec, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: segments})
	for _, first := range []int{2, 4, 4} {
		section, err := rec.Section(Section{From: Position{media.Epoch{N: 1}, uint64(first)}})
		if err == nil {
			err = section.PrepareHashes(t.Context())
		}
		assert.NoError(t, err)
		view, err := section.Retimed()
		assert.NoError(t, err)
		b, _ := os.ReadFile(filepath.Join(rec.Dir(), HashCacheFile))
		if want := segments + 1 - first; len(b) != want*hashRecordSize {
			t.Errorf("from segment %d: %d records, want %d", first, len(b)/hashRecordSize, want)
		}
		for m := range view.allMerged() {
			if _, ok := parseHashCache(b)[m.cacheKey(view.shift)]; !ok {
				t.Errorf("from segment %d: segment %d is not cached", first, m[0].Number)
			}
		}
	}
}

// FuzzHashCache checks that a record is found after any leftovers of an interrupted write.
func FuzzHashCache(f *testing.F) {
	dir, key, sum := f.TempDir(), digest{1}, digest{2}
	cacheHash(dir, key, sum)
	record, err := os.ReadFile(filepath.Join(dir, HashCacheFile))
	assert.NoError(f, err)
	f.Add(record[:40])
	f.Add(make([]byte, 200))
	f.Fuzz(func(t *testing.T, junk []byte) {
		// The junk may borrow from the first copy to complete a record of its own.
		if got := parseHashCache(slices.Concat(junk, record, record))[key]; got != sum {
			t.Errorf("got %x, want %x", got, sum)
		}
	})
}
