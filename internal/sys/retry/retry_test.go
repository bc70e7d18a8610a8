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
	const ms = time.Millisecond
	for interval, want := range map[time.Duration][]time.Duration{
		time.Second: {1500 * ms, 2250 * ms, 3000 * ms, 4000 * ms},
		3 * Grid:    {1250 * ms, 2000 * ms, 2750 * ms},
		2 * Grid:    {1000 * ms, 1500 * ms, 2000 * ms},
		Grid / 2:    {376 * ms, 501 * ms, 626 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now() // a whole second
			time.Sleep(Grid + ms)
			tick := NewTicker(interval)
			var got []time.Duration
			for range want {
				<-tick.Next()
				got = append(got, time.Since(start))
			}
			if !slices.Equal(got, want) {
				t.Errorf("every %v: ticks at %v, want %v", interval, got, want)
			}
		})
	}
}

func TestTickerKeepsOneMissedTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, tick := time.Now(), NewTicker(time.Second)
		tick.Next() // a wait that another event ends
		var got []float64
		for _, busy := range []time.Duration{3500 * time.Millisecond, 0, 2500 * time.Millisecond, 0} {
			time.Sleep(busy)
			<-tick.Next()
			got = append(got, time.Since(start).Seconds())
		}
		if want := []float64{3.5, 4, 6.5, 7}; !slices.Equal(got, want) {
			t.Errorf("ticks at %v, want %v", got, want)
		}
	})
}

func TestWhileBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var wakers Wakers
		wake := make(chan struct{}, 1)
		wakers.Add(ctx, wake)
		time.AfterFunc(10500*time.Millisecond, wakers.Wake)
		var got []float64
		start := time.Now()
		for range WhileBusy(ctx, time.Second, func() bool { return len(got) < 2 }, wake) {
			got = append(got, time.Since(start).Seconds())
		}
		if want := []float64{1, 2, 11}; !slices.Equal(got, want) {
			t.Errorf("ran at %v, want %v", got, want)
		}
		synctest.Wait()
		wakers.Wake()
		if len(wake) > 0 {
			t.Error("a channel was woken after its context had ended")
		}
	})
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
