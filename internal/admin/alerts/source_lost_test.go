package alerts

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLostSourceIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Options{Detect: func(context.Context) []Problem {
			return []Problem{{Kind: SourceLost, Subject: "hall"}, {Kind: DeadAir, Subject: "radio"}}
		}})
		var seconds []int
		for second := range 60 {
			for range m.detect(t.Context()) {
				seconds = append(seconds, second)
			}
			time.Sleep(time.Second)
		}
		if !slices.Equal(seconds, []int{15}) {
			t.Errorf("reported after %v seconds, want once after 15", seconds)
		}
	})
}
