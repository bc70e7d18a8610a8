package moq

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// metrics are those of one transport.
type metrics struct {
	sessions                              prometheus.Gauge
	refused, violations, sentBytes, skips prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, transport string) *metrics {
	f := promauto.With(prometheus.WrapRegistererWith(prometheus.Labels{"transport": transport}, reg))
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return &metrics{
		sessions:   f.NewGauge(prometheus.GaugeOpts{Name: "shoal_moq_sessions", Help: "Open moq-lite sessions."}),
		refused:    counter("shoal_moq_refused_sessions_total", "Session requests answered with an error."),
		violations: counter("shoal_moq_protocol_errors_total", "Sessions closed for a malformed or oversized message."),
		sentBytes:  counter("shoal_moq_sent_bytes_total", "Media and catalog bytes sent."),
		skips:      counter("shoal_moq_skips_total", "Times that a slow viewer's track skipped to a keyframe."),
	}
}
