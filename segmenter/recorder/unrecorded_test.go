package recorder

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// TestOmitsUnrecordedSegments starts and ends a talk in mid-segment. The keyframes are several
// segments apart.
func TestOmitsUnrecordedSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const marker = "<<secret>>"
		k, dir := newTestStream(t), tempDir(t)
		k.begin(demoClip(t))
		r := start(t, k, dir, Config{}, nil)
		inTalk := false
		k.edit = func(u *media.Unit) {
			if u.Track == 1 && u.PTS/90000%8 != 0 {
				u.Key, u.Recovery = false, false
			}
			if inTalk {
				u.Unrecorded, u.Payload = true, slices.Concat(u.Payload, []byte(marker))
			}
		}
		for at := time.Duration(0); at < 24*time.Second; at += 500 * time.Millisecond {
			inTalk = at >= 5500*time.Millisecond && at < 10*time.Second
			k.feed(at, true)
			files, _ := filepath.Glob(filepath.Join(dir, "*"))
			for _, name := range files {
				if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(marker)) {
					t.Fatalf("after %v, %s has a frame of the talk", at, name)
				}
			}
		}
		progress := r.Progress()
		k.end()
		if s := finish(t, r); s.Lost != 0 || s.Err != nil || progress.Unrecorded < 10*time.Second {
			t.Errorf("summary = %+v, progress = %+v", s, progress)
		}
		rec, err := recording.Open(dir)
		assert.NoError(t, err)
		for _, id := range []media.RenditionID{media.Main, media.AudioOnly} {
			runs := rec.Runs(id)
			if len(runs) != 2 || rec.Len(runs[0]) != 2 {
				t.Fatalf("%s has runs %+v, want two segments and a second run", id, runs)
			}
			resumed, err := rec.Segments(runs[1], 0, 1)
			assert.NoError(t, err)
			if s := resumed[0]; !s.Independent || !s.Discontinuity || s.Start.Round(time.Second) != 16*time.Second {
				t.Errorf("%s resumes with %+v, want the keyframe at 16 s", id, s)
			}
		}
	})
}
