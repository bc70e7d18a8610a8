package edge

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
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

func newMetrics(reg prometheus.Registerer, cachedBytes func() int64) (*metrics, error) {
	f := obs.Try(reg)
	requests := f.CounterVec("shoal_edge_requests_total", "Requests for files of mirrored remote videos, by result.", "result")
	m := &metrics{
		sent:     f.Counter("shoal_edge_sent_bytes_total", "Bytes of mirrored videos sent to viewers."),
		fetched:  f.Counter("shoal_edge_fetched_bytes_total", "Bytes of mirrored videos fetched from remote instances."),
		failures: f.Counter("shoal_edge_failures_total", "Failed requests to remote instances for mirrored videos."),
	}
	for i, r := range results {
		m.requests[i] = requests.WithLabelValues(r)
	}
	f.GaugeFunc("shoal_edge_kept_bytes", "Memory used by cached files of mirrored videos.",
		func() float64 { return float64(cachedBytes()) })
	return m, f.Err()
}
