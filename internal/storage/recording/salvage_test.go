package recording

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// lostSamples counts the samples of a progressive MP4 that another one lacks, or has at another time.
func lostSamples(t *testing.T, intact, damaged []byte) (lost int) {
	t.Helper()
	want, err := mp4.DecodeFile(bytes.NewReader(intact))
	assert.NoError(t, err)
	got, err := mp4.DecodeFile(bytes.NewReader(damaged))
	assert.NoError(t, err)
	for i, trak := range want.Moov.Traks {
		found := tableSamples(t, damaged, got.Moov.Traks[i])
		for _, s := range tableSamples(t, intact, trak) {
			if !slices.ContainsFunc(found, func(f sample) bool { return f.dts == s.dts && bytes.Equal(f.payload, s.payload) }) {
				lost++
			}
		}
	}
	return lost
}

// TestProgressiveDamagedHeader damages one video frame's header in a segment that also gets silence
// and parameter sets, and then repairs it.
func TestProgressiveDamagedHeader(t *testing.T) {
	// The positions of fields in the result of moof.
	for name, position := range map[string]int{"size": 1, "name": 5, "track": 47, "time": 70, "sample size": 98} {
		t.Run(name, func(t *testing.T) {
			r, segments := record(t,
				runSpec{epoch: 1, avcC: avcC180, first: 1, segments: 2},
				runSpec{epoch: 2, avcC: avcC360, aac: aac48, first: 3, segments: 3, start: time.Hour, audioAhead: 300 * time.Millisecond})
			want := readDownload(t, progressiveOf(t, reopen(t, r)))
			chunks := segments[1][0].Parts[4].Chunks
			frame := chunks[slices.IndexFunc(chunks, func(c *media.Chunk) bool { return c.Track == 1 })]
			path := filepath.Join(r.Dir(), r.Runs(media.Main)[1].Name+mediaExt)
			intact := read(t, path)
			damaged := bytes.Clone(intact)
			damaged[bytes.Index(intact, frame.Data)+position] ^= 0x40
			assert.NoError(t, os.WriteFile(path, damaged, 0o640))
			assert.NoError(t, os.Chtimes(path, date, date)) // so that the repair changes the time

			if lost := lostSamples(t, want, readDownload(t, progressiveOf(t, reopen(t, r)))); lost > 1 {
				t.Errorf("with a cache, %d samples are lost", lost)
			}
			RemoveCaches(r.Dir())
			planned := progressiveOf(t, r)
			got := readDownload(t, planned)
			if lost := lostSamples(t, want, got); lost != 1 {
				t.Errorf("without a cache, %d samples are lost, want 1", lost)
			}

			assert.NoError(t, os.WriteFile(path, intact, 0o640))
			checkRanges(t, planned, got)
			if !bytes.Equal(readDownload(t, progressiveOf(t, r)), want) {
				t.Error("the file is still damaged after the repair")
			}
		})
	}
}

// TestProgressiveTruncatedMedia checks that a download delivers what exists, and does not pass for complete.
func TestProgressiveTruncatedMedia(t *testing.T) {
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, first: 1, segments: 4})
	want := readDownload(t, progressiveOf(t, reopen(t, r)))
	RemoveCaches(r.Dir())
	path := filepath.Join(r.Dir(), r.Runs(media.Main)[0].Name+mediaExt)
	assert.NoError(t, os.Truncate(path, int64(len(read(t, path))-1000)))
	m := progressiveOf(t, r)
	file := m.Open()
	defer file.Close()
	got, err := io.ReadAll(file)
	if err == nil {
		t.Fatal("the download has succeeded")
	}
	start := int(m.mediaOffset())
	if !bytes.HasSuffix(got, want[start:][:(len(want)-start)*3/4]) {
		t.Errorf("the %d bytes lack the three complete segments", len(got))
	}
}

// TestStaleSampleCache uses the cache of a recording with the same segment numbers but other media.
func TestStaleSampleCache(t *testing.T) {
	other, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 5, start: time.Second})
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 3})
	name := SampleCacheFile(media.Main)
	assert.NoError(t, os.Rename(filepath.Join(other.Dir(), name), filepath.Join(r.Dir(), name)))
	checkMatchesFragmented(t, r)
}
