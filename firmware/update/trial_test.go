package update

import (
	"strings"
	"testing"
	"time"
)

func TestGate(t *testing.T) {
	type report struct {
		second            int
		instance, problem string
	}
	for _, tc := range []struct {
		name    string
		reports []report
		problem string // empty if the last report opens the gate
	}{
		{"healthy", []report{{0, "a", ""}, {20, "a", ""}, {40, "a", ""}}, ""},
		{"slow start", []report{{0, "a", "no leader"}, {10, "a", ""}, {30, "a", ""}, {50, "a", ""}}, ""},
		{"too short", []report{{0, "a", ""}, {20, "a", ""}, {39, "a", ""}}, "did not stay healthy"},
		{"relapse", []report{{0, "a", ""}, {20, "a", "disk is full"}, {40, "a", ""}}, "did not stay healthy"},
		{"unhealthy", []report{{0, "a", ""}, {20, "a", ""}, {40, "a", "disk is full"}}, "disk is full"},
		{"crash loop", []report{{0, "a", ""}, {20, "b", ""}, {40, "c", ""}}, "did not stay healthy"},
		{"hang", []report{{0, "a", ""}, {45, "a", ""}}, "did not stay healthy"},
	} {
		g, start := healthGate{settleTime: 40 * time.Second}, time.Now()
		for i, r := range tc.reports {
			open := g.observe(Health{r.instance, r.problem}, start.Add(time.Duration(r.second)*time.Second))
			if want := tc.problem == "" && i == len(tc.reports)-1; open != want {
				t.Errorf("%s: report %d returned %t", tc.name, i, open)
			}
		}
		if !strings.Contains(g.problem, tc.problem) {
			t.Errorf("%s: problem is %q, want %q", tc.name, g.problem, tc.problem)
		}
	}
}
