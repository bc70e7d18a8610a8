package main

import (
	"errors"
	"strings"
	"testing"

	testnode "shoal/internal/testkit/node"
)

func TestWriteComparison(t *testing.T) {
	for _, tt := range []struct {
		current []float64
		row     string
		err     error
	}{
		{[]float64{42, 10, 10}, "| 20.0 ms | 10.0 ms | 1.00 | 0.50 to 1.05 | ok |", nil},
		{[]float64{40, 30, 21}, "| 20.0 ms | 30.0 ms | 1.05 | 1.00 to 3.00 | ok |", nil},
		{[]float64{80}, "| 2.00 | 2.00 to 2.00 | inconclusive |", nil},
		{[]float64{48, 9, 30}, "| 20.0 ms | 30.0 ms | 1.20 | 0.90 to 1.50 | inconclusive |", nil},
		{[]float64{48, 11, 30}, "| 20.0 ms | 30.0 ms | 1.20 | 1.10 to 1.50 | regression |", errRegression},
	} {
		var out strings.Builder
		err := writeComparison(&out, []comparison{{"latency", "ms", []float64{40, 10, 20}, tt.current}})
		if !errors.Is(err, tt.err) || !strings.Contains(out.String(), tt.row) {
			t.Errorf("got %v and\n%swant %v and\n%s", err, &out, tt.err, tt.row)
		}
	}
}

// TestCompare compares a binary with itself. A single round never counts as a regression.
//
//shoal:test ci
func TestCompare(t *testing.T) {
	t.Parallel()
	args := realNodeArgs(t, "-compare", "-baseline-bin", testnode.Binary(t), "-rounds", "1", "-window", "2s", "-viewers", "3")
	var out, log strings.Builder
	if status := run(t.Context(), args, &out, &log); status != 0 {
		t.Fatalf("exit status %d:\n%s", status, &log)
	}
	for _, want := range []string{"| CPU, 3 viewers |", "| frame latency, p95 |", "| RssAnon, idle |", "| start-up time |"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}
