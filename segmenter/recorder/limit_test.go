package recorder

import (
	"testing"
	"testing/synctest"
	"time"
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
