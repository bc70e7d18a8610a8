package delivery

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

type metrics struct {
	messages         *prometheus.CounterVec
	requestSeconds   prometheus.Histogram
	waiting, failing prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	f := obs.Try(reg)
	m := &metrics{
		messages: f.CounterVec("shoal_delivery_messages_total",
			"Activity deliveries to remote instances, by result: "+
				"taken (accepted), refused (permanently rejected) or failed (will be retried).", "result"),
		requestSeconds: f.Histogram("shoal_delivery_request_seconds", "Duration of activity delivery requests in seconds.",
			[]float64{.01, .03, .1, .3, 1, 3, 10}),
		waiting: f.Gauge("shoal_delivery_waiting_inboxes", "Number of remote inboxes with pending activities. Reported by the leader."),
		failing: f.Gauge("shoal_delivery_failing_inboxes", "Number of remote inboxes that are currently unreachable."),
	}
	return m, f.Err()
}
