package recorder

import (
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/cutter"
)

// TestFileRecorder records a clip many times over, as fast as it can be cut.
func TestFileRecorder(t *testing.T) {
	t.Parallel()
	clip := demoClip(t)
	dir, epoch := filepath.Join(t.TempDir(), "r"), media.Epoch{N: 1}
	recorder, err := NewFileRecorder(dir, epoch, Config{})
	assert.NoError(t, err)
	c := cutter.New(recorder.Live(), epoch, recorder.Position(), recorder, cutter.Config{})
	assert.NoError(t, c.Begin(media.Begin{Tracks: clip.tracks, VideoExpected: true, Reason: "start"}))
	const times = 8 // more than a stream keeps
	for i := range times {
		for _, u := range clip.units {
			for _, track := range clip.tracks {
				if track.ID == u.Track {
					by := int64(clip.length/time.Millisecond) * int64(i) * int64(track.Timescale) / 1000
					u.DTS, u.PTS = u.DTS+by, u.PTS+by
				}
			}
			assert.NoError(t, c.Unit(u))
		}
	}
	assert.NoError(t, c.Close())
	sum, err := recorder.Close()
	if off := sum.Duration - times*clip.length; err != nil || off.Abs() > 200*time.Millisecond || sum.Height != 720 || !sum.HasAudio {
		t.Fatalf("%+v, %v; want %v", sum, err, times*clip.length)
	}
	r, err := recording.Open(dir)
	if err != nil || len(r.Runs(media.Main)) != 1 || len(r.Runs(media.AudioOnly)) != 1 {
		t.Fatalf("%v, %v: want one run each", r.Runs(media.Main), err)
	}
}

func TestSampleCacheIsOptional(t *testing.T) {
	t.Parallel()
	clip := demoClip(t)
	for _, allowed := range []bool{false, true} {
		dir, epoch := t.TempDir(), media.Epoch{N: 1}
		recorder, err := NewFileRecorder(dir, epoch, Config{CachesSamples: func() bool { return allowed }})
		assert.NoError(t, err)
		c := cutter.New(recorder.Live(), epoch, recorder.Position(), recorder, cutter.Config{})
		assert.NoError(t, c.Begin(media.Begin{Tracks: clip.tracks, VideoExpected: true, Reason: "start"}))
		for _, u := range clip.units {
			assert.NoError(t, c.Unit(u))
		}
		assert.NoError(t, c.Close())
		_, err = recorder.Close()
		assert.NoError(t, err)
		caches, err := filepath.Glob(filepath.Join(dir, "*.samples"))
		assert.NoError(t, err)
		if hasCaches := len(caches) > 0; hasCaches != allowed {
			t.Errorf("allowed = %v: got the caches %v", allowed, caches)
		}
	}
}
