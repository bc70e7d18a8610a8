package retry

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoops(t *testing.T) {
	for name, tt := range map[string]struct {
		loop func(context.Context, time.Duration) iter.Seq[struct{}]
		want []float64
	}{
		"Every": {Every, []float64{2, 4, 6}},
		"Poll":  {Poll, []float64{0, 2, 4, 6}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
			defer cancel()
			var got []float64
			start := time.Now()
			for range tt.loop(ctx, 2*time.Second) {
				got = append(got, time.Since(start).Seconds())
				time.Sleep(time.Second / 2)
			}
			if !slices.Equal(got, tt.want) || time.Since(start) != 7*time.Second {
				t.Errorf("%s ran at %v and ended after %v; want %v and 7s", name, got, time.Since(start), tt.want)
			}
		})
	}
}

func TestTicksShareGrid(t *testing.T) {
	for interval, want := range map[time.Duration]time.Duration{time.Second: time.Second + Grid, Grid / 2: Grid/2 + time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now() // on the grid
			time.Sleep(time.Millisecond)
			tick := Tick(interval)
			if first, second := (<-tick).Sub(start), (<-tick).Sub(start); first != want || second != want+interval {
				t.Errorf("every %v: ticks at %v and %v, want the first at %v", interval, first, second, want)
			}
		})
	}
}

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		b := Backoff{Min: time.Second, Max: 5 * time.Second}
		var got []float64
		start := time.Now()
		for b.Wait(ctx) == nil {
			got = append(got, time.Since(start).Seconds())
		}
		if want := []float64{1, 3, 7, 12, 17}; !slices.Equal(got, want) || time.Since(start) != 20*time.Second {
			t.Errorf("retried at %v and ended after %v; want %v and 20s", got, time.Since(start), want)
		}
		if b.Reset(); b.Next() != time.Second {
			t.Error("Reset did not restore the first delay")
		}
	})
}
