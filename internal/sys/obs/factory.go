package obs

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

// Factory creates metrics and registers each at once, so that no metric is left unregistered. It is
// not safe for concurrent use.
type Factory struct {
	reg  prometheus.Registerer
	fail func(error)
	errs []error
}

// Must returns a Factory that panics if a metric is already registered. If reg is nil, the metrics
// work but are not exported.
func Must(reg prometheus.Registerer) *Factory {
	return &Factory{reg: reg, fail: func(err error) { panic(err) }}
}

// Try is like Must, but the Factory collects errors instead of panicking. Factory.Err returns them.
func Try(reg prometheus.Registerer) *Factory {
	f := &Factory{reg: reg}
	f.fail = func(err error) { f.errs = append(f.errs, err) }
	return f
}

// Err returns the errors of all registrations so far.
func (f *Factory) Err() error { return errors.Join(f.errs...) }

func register[C prometheus.Collector](f *Factory, name string, c C) C {
	if f.reg != nil {
		if err := f.reg.Register(c); err != nil {
			f.fail(fmt.Errorf("register metric %s: %w", name, err))
		}
	}
	return c
}

// Counter returns a counter.
func (f *Factory) Counter(name, help string) prometheus.Counter {
	return register(f, name, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

// CounterVec returns counters with the given labels.
func (f *Factory) CounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return register(f, name, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

// Gauge returns a gauge.
func (f *Factory) Gauge(name, help string) prometheus.Gauge {
	return register(f, name, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

// GaugeVec returns gauges with the given labels.
func (f *Factory) GaugeVec(name, help string, labels ...string) *prometheus.GaugeVec {
	return register(f, name, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels))
}

// GaugeFunc registers a gauge that calls value at every scrape.
func (f *Factory) GaugeFunc(name, help string, value func() float64) {
	register(f, name, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// Histogram returns a histogram with the given upper bounds.
func (f *Factory) Histogram(name, help string, buckets []float64) prometheus.Histogram {
	return register(f, name, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}))
}

// OneIf returns 1 if condition is true and 0 otherwise, for use as the value of a gauge.
func OneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
