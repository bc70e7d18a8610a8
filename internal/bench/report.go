package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
)

// figure is one measurement.
type figure struct {
	Section string  `json:"section"`
	Name    string  `json:"name"`
	Value   float64 `json:"value"`
	Unit    string  `json:"unit"`
	// Promise is the target, as an upper limit; 0 means no target.
	Promise float64 `json:"promise,omitempty"`
	Note    string  `json:"note,omitempty"`
}

// zeroTarget is the value of figure.Promise for a limit of zero, because 0 means no target.
const zeroTarget = math.SmallestNonzeroFloat64

// verdict returns "ok", "miss", or "" if there is no target.
func (f figure) verdict() string {
	switch {
	case f.Promise == 0:
		return ""
	case f.Value <= f.Promise:
		return "ok"
	}
	return "miss"
}

// formatNumber formats v with three significant digits, but keeps all digits before the point.
func formatNumber(v float64) string {
	// Add a decimal place for each power of ten by which v is below 100, up to four places.
	digits := 0
	for limit := 100.0; digits < 4 && v < limit && v > -limit; limit /= 10 {
		digits++
	}
	return strconv.FormatFloat(v, 'f', digits, 64)
}

// noisyCPUThreshold is a fraction of one core. If other programs use more CPU than this, they
// distort the measured latencies.
const noisyCPUThreshold = 0.25

// report collects figures.
type report struct {
	jsonFile string
	figures  []figure
	otherCPU float64 // peak fraction of a core that other programs used in any measurement
}

// add records figures and appends them to the JSON file at once, so that an interrupted run keeps
// its results.
func (r *report) add(figures ...figure) error {
	r.figures = append(r.figures, figures...)
	if r.jsonFile == "" {
		return nil
	}
	file, err := os.OpenFile(r.jsonFile, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("write a figure: %w", err)
	}
	for _, f := range figures {
		err = cmp.Or(err, json.NewEncoder(file).Encode(struct {
			figure
			Verdict string `json:"verdict,omitempty"`
		}{f, f.verdict()}))
	}
	if err := cmp.Or(err, file.Close()); err != nil {
		return fmt.Errorf("write a figure: %w", err)
	}
	return nil
}

// markdown writes the table of all figures.
func (r *report) markdown(w io.Writer) error {
	text := "| section | figure | measured | target | verdict | conditions |\n|---|---|---:|---:|---|---|\n"
	for _, f := range r.figures {
		target := ""
		if f.Promise != 0 {
			target = "<= " + formatNumber(f.Promise) + " " + f.Unit
		}
		text += fmt.Sprintf("| %s | %s | %s %s | %s | %s | %s |\n",
			f.Section, f.Name, formatNumber(f.Value), f.Unit, target, f.verdict(), f.Note)
	}
	if r.otherCPU > noisyCPUThreshold {
		text += fmt.Sprintf("\nOther programs used up to %.0f %% of a core during the run, which makes these figures worse.\n",
			100*r.otherCPU)
	}
	if _, err := io.WriteString(w, text); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}
