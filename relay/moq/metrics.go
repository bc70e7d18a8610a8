package moq

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// metrics holds the metrics of one transport.
type metrics struct {
	sessions                              prometheus.Gauge
	refused, violations, sentBytes, skips prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, transport string) *metrics {
	f := obs.Must(prometheus.WrapRegistererWith(prometheus.Labels{"transport": transport}, reg))
	return &metrics{
		sessions:   f.Gauge("shoal_moq_sessions", "Open moq-lite sessions."),
		refused:    f.Counter("shoal_moq_refused_sessions_total", "Session requests answered with an error."),
		violations: f.Counter("shoal_moq_protocol_errors_total", "Sessions closed for a malformed or oversized message."),
		sentBytes:  f.Counter("shoal_moq_sent_bytes_total", "Media and catalog bytes sent."),
		skips:      f.Counter("shoal_moq_skips_total", "Times that a slow viewer's track skipped to a keyframe."),
	}
}
