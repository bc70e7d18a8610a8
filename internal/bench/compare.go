package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// maxRatio is the largest ratio of current to baseline that counts as noise.
	maxRatio = 1.10
	// minRounds is the number of rounds needed to report a regression.
	minRounds = 3
	// idleDelay is how long a node runs before its idle memory is read.
	idleDelay = 2 * time.Second
)

// comparison holds one figure of both binaries, with one value per round. Lower is better.
type comparison struct {
	name, unit        string
	baseline, current []float64
}

// ratios returns current divided by baseline for each round, in ascending order.
func (c comparison) ratios() []float64 {
	ratios := make([]float64, len(c.current))
	for i := range ratios {
		ratios[i] = c.current[i] / c.baseline[i]
	}
	slices.Sort(ratios)
	return ratios
}

// verdict returns "ok", "regression" or "inconclusive". It reports a regression only if every round
// agrees on the direction, because other load on the machine can distort single rounds.
func (c comparison) verdict() string {
	switch ratios := c.ratios(); {
	case median(ratios) <= maxRatio:
		return "ok"
	case ratios[0] > 1 && len(ratios) >= minRounds: // even the best round was worse
		return "regression"
	}
	return "inconclusive"
}

// compare measures the baseline and the current binary alternately and prints their ratios.
func (b *bench) compare(ctx context.Context, out io.Writer) error {
	// The baseline is measured by a copy of b that differs only in the binary that it runs.
	baseline := *b
	var err error
	if baseline.bin, err = b.baselineBinary(ctx); err != nil {
		return err
	}
	// In these arrays and in figures, index 0 is the baseline and index 1 is the current binary.
	sides, names := [2]*bench{&baseline, b}, [2]string{"baseline", "current"}
	var rows []comparison
	for round := range b.opt.rounds {
		var figures [2][]figure
		// Swapping the order in each round cancels any drift in the machine's speed.
		for _, side := range []int{round % 2, 1 - round%2} {
			b.progress("round %d of %d: %s", round+1, b.opt.rounds, names[side])
			if figures[side], err = sides[side].measureRound(ctx); err != nil {
				return fmt.Errorf("measure the %s binary: %w", names[side], err)
			}
		}
		for i, f := range figures[0] {
			if round == 0 {
				rows = append(rows, comparison{name: f.Name, unit: f.Unit})
			}
			rows[i].baseline = append(rows[i].baseline, f.Value)
			rows[i].current = append(rows[i].current, figures[1][i].Value)
		}
	}
	version, err := b.unpinnedCommand(ctx, baseline.bin, "version").Output()
	if err != nil {
		return fmt.Errorf("read the baseline's version: %w", err)
	}
	fmt.Fprintf(out, "Baseline: %sMedians of %d rounds of %v at %.2f Mbit/s. Other programs used up to %.0f %% of a core.\n\n",
		version, b.opt.rounds, b.opt.window, b.clipMbit(), 100*b.report.otherCPU)
	return writeComparison(out, rows)
}

// baselineBinary returns the path from -baseline-bin, or else builds the -baseline revision.
func (b *bench) baselineBinary(ctx context.Context) (string, error) {
	if b.opt.baselineBin != "" {
		return b.opt.baselineBin, nil
	}
	b.progress("building the baseline")
	bin := filepath.Join(b.dir, "shoal-baseline")
	if out, err := b.unpinnedCommand(ctx, "internal/tools/baseline.sh", bin, b.opt.baseline).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the baseline: %w\n%s", err, out)
	}
	return bin, nil
}

// measureRound measures the compared figures once, always in the same order.
func (b *bench) measureRound(ctx context.Context) (figures []figure, err error) {
	startup, err := b.medianStartup(ctx)
	if err != nil {
		return nil, err
	}
	viewers := b.viewerCount(200)
	err = b.withStreams(ctx, 1, func(n *node) (err error) {
		if err := sleep(ctx, min(idleDelay, b.opt.window)); err != nil {
			return err
		}
		idle, _, err := n.memoryMB()
		if err != nil {
			return err
		}
		pub := b.publish(ctx, n, n.lives[0])
		defer func() { err = errors.Join(err, pub.stop()) }()
		result, err := b.measureViewers(ctx, n, n.lives[0], viewers, nil)
		if err != nil {
			return err
		}
		// A node that does not serve its viewers would otherwise look cheap.
		if result.frameLatency.N == 0 || result.counts.Errors.Load() > 0 {
			return fmt.Errorf("playback failed: %d frames received, %s", result.frameLatency.N, result.note())
		}
		figures = []figure{
			{Name: fmt.Sprintf("CPU, %d viewers", viewers), Value: 100 * result.server.Cores(), Unit: "% of a core"},
			{Name: "CPU per 1,000 requests", Value: result.cpuPer1000Requests(), Unit: "s"},
			{Name: "frame latency, p50", Value: result.frameLatency.P50, Unit: "ms"},
			{Name: "frame latency, p95", Value: result.frameLatency.P95, Unit: "ms"},
			{Name: fmt.Sprintf("mean RssAnon, %d viewers", viewers), Value: mb(result.server.AnonMean), Unit: "MB"},
			{Name: "RssAnon, idle", Value: idle, Unit: "MB"},
			{Name: "start-up time", Value: startup, Unit: "ms"},
		}
		return nil
	})
	return figures, err
}

var errRegression = errors.New("worse than the baseline")

// writeComparison prints a Markdown table. It returns errRegression if any figure regressed.
func writeComparison(w io.Writer, rows []comparison) error {
	text := "| figure | baseline | current | ratio | range | verdict |\n|---|---:|---:|---:|---|---|\n"
	var regressed []string
	for _, c := range rows {
		ratios := c.ratios()
		text += fmt.Sprintf("| %s | %s %s | %s %s | %.2f | %.2f to %.2f | %s |\n", c.name,
			formatNumber(quantile(c.baseline, 0.5)), c.unit, formatNumber(quantile(c.current, 0.5)), c.unit,
			median(ratios), ratios[0], ratios[len(ratios)-1], c.verdict())
		if c.verdict() == "regression" {
			regressed = append(regressed, c.name)
		}
	}
	if _, err := io.WriteString(w, text); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	if len(regressed) > 0 {
		return fmt.Errorf("%w: %s", errRegression, strings.Join(regressed, "; "))
	}
	return nil
}
