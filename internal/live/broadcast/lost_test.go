package broadcast

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/assert"
)

func TestLostSources(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer f.close()
		expect := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			if got := f.lives.LostSources(); len(got) != want {
				t.Errorf("%s: got %v, want %d", when, got, want)
			}
		}
		f.publish().Close(Lost)
		expect("lost", 1)
		s := f.publish()
		expect("back", 0)
		s.Close(CleanStop)
		expect("stopped cleanly", 0)
		f.publish().Close(Lost)
		assert.NoError(t, f.lives.End(t.Context(), id))
		expect("ended by its owner", 0)
		f.publish().Close(Lost)
		time.Sleep(DefaultConfig().Grace + time.Second)
		expect("timed out", 1)
		time.Sleep(endedRetention)
		expect("forgotten", 0)
	})
}
