package alerts

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/health"
)

var (
	resultsMetric = prometheus.NewDesc("shoal_health_results",
		"Promises that this node checks, by check and state: good, bad or unknown.", []string{"check", "state"}, nil)
	problemsMetric = prometheus.NewDesc("shoal_health_problems",
		"Bad or unknown results of this node that need attention, by check.", []string{"check"}, nil)
)

// Describe implements prometheus.Collector.
func (m *Monitor) Describe(ch chan<- *prometheus.Desc) {
	ch <- resultsMetric
	ch <- problemsMetric
}

// Collect implements prometheus.Collector. It leaves out what has been dismissed, and what other nodes
// observe.
func (m *Monitor) Collect(ch chan<- prometheus.Metric) {
	type series struct {
		check string
		state health.State
	}
	results, problems := map[series]float64{}, map[string]float64{}
	for _, r := range m.localResults() {
		// Elsewhere marks a placeholder for a result that another node reports.
		if r.Elsewhere || r.Dismissed {
			continue
		}
		results[series{r.Check, r.State}]++
		if r.IsProblem() {
			problems[r.Check]++
		}
	}
	for _, check := range m.opts.Checks.Names() {
		ch <- prometheus.MustNewConstMetric(problemsMetric, prometheus.GaugeValue, problems[check], check)
		for _, state := range []health.State{health.Good, health.Bad, health.Unknown} {
			ch <- prometheus.MustNewConstMetric(resultsMetric, prometheus.GaugeValue, results[series{check, state}], check, string(state))
		}
	}
}
