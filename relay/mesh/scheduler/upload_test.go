package scheduler

import (
	"testing"
	"time"
)

func TestRelaySlots(t *testing.T) {
	s, _ := recorded(t)
	for i, step := range []struct {
		limit, used, late, want int
	}{
		{60, 0, 0, 60},   // all at once
		{30, 30, 0, 30},  // another swarm takes half
		{0, 30, 0, 0},    // the stream is too large
		{60, 0, 0, 60},   // and small again
		{60, 60, 10, 60}, // a brief delay
		{60, 60, 0, 60},
		{60, 60, 10, 60},
		{60, 60, 10, 60},
		{60, 60, 10, 40}, // the uplink is slower than its owner said
		{60, 40, 0, 50},
		{60, 50, 0, 60},
	} {
		s.LimitSlots(step.limit)
		s.upload.samples, s.upload.late = 10, step.late
		if got := s.upload.adjust(time.Duration(i)*time.Minute, step.used); got != step.want {
			t.Errorf("step %d: %d slots, want %d", i, got, step.want)
		}
	}
}
