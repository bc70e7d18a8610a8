package recorder

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/cutter"
)

func TestLimitEpoch(t *testing.T) {
	for raised, want := range map[bool]time.Duration{false: 4 * time.Second, true: 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			k := newTestStream(t)
			r := start(t, k, tempDir(t), Config{}, nil)
			for i := range 2 {
				k.begin(demoClip(t))
				play(k, 4*time.Second, both())
				k.end()
				time.Sleep(5 * time.Second)
				if i == 0 || raised {
					r.LimitEpoch(k.stream.Info().Init.Epoch.N)
				}
			}
			if got := finish(t, r).Duration; (got - want).Abs() > time.Second {
				t.Errorf("limit raised %v: recorded %v, want %v", raised, got, want)
			}
		})
	}
}

// A board that is cut off starts its next broadcast in a provisional epoch with the same number.
func TestLimitEpochExcludesProvisional(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTestStream(t)
		r := start(t, k, tempDir(t), Config{}, nil)
		for range 2 {
			k.begin(demoClip(t))
			r.LimitEpoch(k.epoch.N)
			play(k, 4*time.Second, both())
			k.end()
			time.Sleep(5 * time.Second)
			k.epoch.N-- // begin increases it again
			k.epoch.P++
		}
		if got := finish(t, r).Duration; (got - 4*time.Second).Abs() > time.Second {
			t.Errorf("recorded %v, want only the first 4 s", got)
		}
	})
}

// A claim that is settled, or taken over, continues at a much higher segment number.
func TestSkippedNumbersLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTestStream(t)
		r := start(t, k, tempDir(t), Config{}, nil)
		k.begin(demoClip(t))
		play(k, 5*time.Second, both())
		assert.NoError(t, k.c.Close())
		at := k.stream.Position()
		at.Segment += 512
		k.epoch.N++
		k.c = cutter.New(liveID, k.epoch, at, k.stream, cutter.Config{})
		k.run("start")
		k.feed(time.Second, false) // before the recorder's next poll
		play(k, 3*time.Second, both())
		k.end()
		if s := finish(t, r); s.Lost != 0 || (s.Duration-9*time.Second).Abs() > 200*time.Millisecond {
			t.Errorf("recorded %v and lost %v of 9 s", s.Duration, s.Lost)
		}
		if k.stream.Skipped(media.Main) != nil {
			t.Error("the skipped segments are still in memory")
		}
	})
}
