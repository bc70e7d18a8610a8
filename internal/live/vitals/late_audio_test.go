package vitals

import (
	"slices"
	"testing"
	"time"
)

func TestLateAudio(t *testing.T) {
	m := New()
	m.Connected(day, 0)
	lostAt := func(elapsed time.Duration) float64 {
		findings := m.Report(day.Add(elapsed)).Findings
		i := slices.IndexFunc(findings, func(f Finding) bool { return f.Code == AudioLate })
		if i < 0 {
			return 0
		}
		return findings[i].Values["seconds"]
	}
	m.LateAudio(time.Second, day.Add(5*time.Second))
	m.LateAudio(time.Second/2, day.Add(6*time.Second))
	if got := lostAt(8 * time.Second); got != 1.5 {
		t.Errorf("%v s are reported as lost, want 1.5", got)
	}
	if got := lostAt(70 * time.Second); got != 0 {
		t.Errorf("%v s are still reported after a minute", got)
	}
}
