package recording

import (
	"bytes"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// download returns the MP4 of a replica that stores the given runs.
func download(t *testing.T, references int, runs ...[]*media.Segment) *MP4 {
	t.Helper()
	dir := tempDir(t)
	for _, run := range runs {
		write(t, dir, media.Main, run)
	}
	r, err := Open(dir)
	assert.NoError(t, err)
	m, err := r.mp4(media.Main, references)
	assert.NoError(t, err)
	return m
}

// A node that starts to record mid-stream stores the same segments in more runs.
func TestReplicasServeTheSameDownload(t *testing.T) {
	first := (&runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 6, audioAhead: -30 * time.Millisecond, start: time.Second}).cut(t)
	second := (&runSpec{epoch: 2, avcC: avcC180, aac: aac48, first: 7, segments: 2}).cut(t)
	for _, s := range first {
		s.Start += 10 * time.Millisecond // a segment's start is not always its lowest decode time
	}
	want := download(t, maxReferences, first, second)
	for cut := 1; cut < len(first); cut++ {
		got := download(t, maxReferences, first[:cut], first[cut:], second)
		if !bytes.Equal(readDownload(t, got), readDownload(t, want)) {
			t.Errorf("split after %d segments: the download differs", cut)
		}
		if got.Fingerprint() != want.Fingerprint() {
			t.Errorf("split after %d segments: the fingerprint differs", cut)
		}
	}
}

func TestFingerprintDiffersWithTheBytes(t *testing.T) {
	all := (&runSpec{epoch: 1, avcC: avcC180, first: 1, segments: 8}).cut(t)
	for name, pair := range map[string][2]*MP4{
		"another segment is missing": {download(t, maxReferences, all[:2], all[3:]), download(t, maxReferences, all[:4], all[5:])},
		"references are grouped":     {download(t, 6, all[:3], all[3:]), download(t, 6, all[:5], all[5:])},
	} {
		a, b := pair[0], pair[1]
		if a.Size() != b.Size() || bytes.Equal(readDownload(t, a), readDownload(t, b)) {
			t.Fatalf("%s: want different downloads of one size", name)
		}
		if a.Fingerprint() == b.Fingerprint() {
			t.Errorf("%s: both have fingerprint %s", name, a.Fingerprint())
		}
	}
}
