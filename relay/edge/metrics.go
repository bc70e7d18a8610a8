package edge

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// Results of requests.
const (
	served = iota
	missing
	refused
)

var results = [...]string{"served", "missing", "refused"}

type metrics struct {
	requests                [len(results)]prometheus.Counter
	sent, fetched, failures prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, kept func() int64) (*metrics, error) {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "shoal_edge_requests_total", Help: "Requests for files of mirrored remote videos, by result.",
	}, []string{"result"})
	m := &metrics{
		sent:     counter("shoal_edge_sent_bytes_total", "Bytes of mirrored videos sent to viewers."),
		fetched:  counter("shoal_edge_fetched_bytes_total", "Bytes of mirrored videos fetched from remote instances."),
		failures: counter("shoal_edge_failures_total", "Failed requests to remote instances for mirrored videos."),
	}
	for i, r := range results {
		m.requests[i] = requests.WithLabelValues(r)
	}
	memory := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "shoal_edge_kept_bytes", Help: "Memory used by cached files of mirrored videos."}, func() float64 { return float64(kept()) })
	var errs []error
	for _, c := range []prometheus.Collector{requests, m.sent, m.fetched, m.failures, memory} {
		errs = append(errs, reg.Register(c))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("register mirror metrics: %w", err)
	}
	return m, nil
}
