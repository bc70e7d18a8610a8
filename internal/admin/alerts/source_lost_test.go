package alerts

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
)

func TestLostSourceIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		reports := make(chan time.Duration, 100)
		m := New(Options{
			Checks:       runChecks(t, Problem{Kind: "source_lost", Subject: "hall"}, Problem{Kind: "dead_air", Subject: "radio"}),
			OnSourceLost: func(context.Context, media.LiveID) { reports <- time.Since(start) },
		})
		go m.reportLostSources(t.Context())
		time.Sleep(time.Minute)
		if n := len(reports); n != 1 {
			t.Fatalf("reported %d times, want once", n)
		}
		if after := <-reports; after < 15*time.Second || after > 17*time.Second {
			t.Errorf("reported after %v, want 15 s", after)
		}
	})
}
