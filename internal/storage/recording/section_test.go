package recording

import (
	"bytes"
	"io"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// Every section must read exactly like a recording of only its segments.
func TestSection(t *testing.T) {
	rec, specs := record(t,
		runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 3, start: time.Second, audioAhead: 300 * time.Millisecond},
		runSpec{epoch: 2, avcC: avcC360, aac: aac48, first: 4, segments: 3})
	remote, err := OpenRemote(rec.Dir(), sectionFiles{parent: rec}) // as if the media were in a bucket
	assert.NoError(t, err)
	t.Run("on disk", func(t *testing.T) { testSections(t, rec, specs) })
	t.Run("remote", func(t *testing.T) { testSections(t, remote, specs) })
}

func testSections(t *testing.T, rec *Recording, specs [][]*media.Segment) {
	all := append(specs[0], specs[1]...)
	points, _, err := rec.CutPoints()
	if err != nil || len(points) != len(all) {
		t.Fatalf("CutPoints = %v, %v; want %d", points, err, len(all))
	}
	points = append(points, CutPoint{}) // the end
	files := map[string][]byte{}
	for from := range all {
		for to := from + 1; to <= len(all); to++ {
			view, err := rec.Section(Section{From: points[from].Position, To: points[to].Position, Modified: 1})
			assert.NoError(t, err)
			dir := tempDir(t)
			for _, run := range [][]*media.Segment{all[min(from, 3):min(to, 3)], all[max(from, 3):max(to, 3)]} {
				if len(run) > 0 {
					write(t, dir, media.Main, run)
				}
			}
			want, err := Open(dir)
			assert.NoError(t, err)
			if !bytes.Equal(mp4Bytes(t, view), mp4Bytes(t, want)) {
				t.Errorf("segments %d to %d: wrong download", from, to)
			}
			for i, run := range view.Runs(media.Main) {
				got := runBytes(t, view, run)
				if !bytes.Equal(got, runBytes(t, want, want.Runs(media.Main)[i])) {
					t.Errorf("segments %d to %d: wrong file %s", from, to, run.Name)
				}
				if earlier, ok := files[run.Name]; ok && !bytes.Equal(earlier, got) {
					t.Errorf("%s names two different files", run.Name)
				}
				files[run.Name] = got
			}
			for i, s := range all {
				if _, _, ok := view.Find(media.Main, s.Init.Epoch, s.Number); ok != (from <= i && i < to) {
					t.Errorf("segments %d to %d: Find(%d) = %v", from, to, i, ok)
				}
			}
		}
	}
}

func mp4Bytes(t *testing.T, rec *Recording) []byte {
	t.Helper()
	m, err := rec.MP4(media.Main)
	assert.NoError(t, err)
	return readDownload(t, m)
}

// runBytes reads a run's file as far as it goes, whatever the index says.
func runBytes(t *testing.T, rec *Recording, run Run) []byte {
	t.Helper()
	f, err := rec.Media(run)
	assert.NoError(t, err)
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	assert.NoError(t, err)
	return b
}
