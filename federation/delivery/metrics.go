package delivery

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	messages         *prometheus.CounterVec
	seconds          prometheus.Histogram
	waiting, failing prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "shoal_delivery_" + name + "_inboxes", Help: help})
	}
	m := &metrics{
		messages: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_delivery_messages_total", Help: "Activity deliveries to remote instances, by result: taken (accepted), refused (permanently rejected) or failed (will be retried).",
		}, []string{"result"}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shoal_delivery_request_seconds", Help: "Duration of activity delivery requests in seconds.",
			Buckets: []float64{.01, .03, .1, .3, 1, 3, 10},
		}),
		waiting: gauge("waiting", "Number of remote inboxes with pending activities. Reported by the leader."),
		failing: gauge("failing", "Number of remote inboxes that are currently unreachable."),
	}
	var errs []error
	for _, one := range []prometheus.Collector{m.messages, m.seconds, m.waiting, m.failing} {
		errs = append(errs, reg.Register(one))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("register delivery metrics: %w", err)
	}
	return m, nil
}
