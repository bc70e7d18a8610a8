package web

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestCrowdRelaxesCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var percent atomic.Int64
		percent.Store(50)
		d := newCrowdDetector(func(p int) int { return int(percent.Swap(int64(p))) })
		for _, step := range []struct {
			interval time.Duration
			want     int64
		}{{time.Second, 50}, {30 * time.Millisecond, crowdGCPercent}, {time.Second, 50}} {
			for range 60 {
				time.Sleep(step.interval)
				d.count()
			}
			if got := percent.Load(); got != step.want {
				t.Errorf("an arrival every %v: GC percent is %d, want %d", step.interval, got, step.want)
			}
		}
	})
}
