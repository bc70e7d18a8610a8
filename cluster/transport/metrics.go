package transport

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// metrics holds a transport's metrics.
type metrics struct {
	refused      *prometheus.CounterVec
	dialFailures prometheus.Counter
}

func newMetrics(r prometheus.Registerer, t *Transport) metrics {
	f := obs.Must(r)
	m := metrics{
		refused: f.CounterVec("shoal_transport_refused_total",
			"Rejected cluster connections by reason: busy, not_member, generation, version, severed or protocol.", "reason"),
		dialFailures: f.Counter("shoal_transport_dial_failures_total", "Connection attempts that failed on all addresses of a node."),
	}
	if r != nil {
		r.MustRegister(&collector{t: t})
	}
	return m
}

var (
	descAlive = prometheus.NewDesc("shoal_transport_peer_alive",
		"1 if heartbeats from the node are arriving, otherwise 0.", []string{"node"}, nil)
	descRTT      = prometheus.NewDesc("shoal_transport_peer_rtt_seconds", "Smoothed round-trip time to a node.", []string{"node"}, nil)
	descSent     = prometheus.NewDesc("shoal_transport_peer_sent_bytes_total", "Bytes sent to a node.", []string{"node"}, nil)
	descReceived = prometheus.NewDesc("shoal_transport_peer_received_bytes_total", "Bytes received from a node.", []string{"node"}, nil)
	descTCP      = prometheus.NewDesc("shoal_transport_peer_tcp_enabled",
		"1 if media to and from the node uses TCP instead of QUIC, otherwise 0.", []string{"node"}, nil)
	descGSO = prometheus.NewDesc("shoal_transport_peer_gso_enabled",
		"1 if UDP generic segmentation offload (GSO) is enabled for the connection, otherwise 0.", []string{"node"}, nil)
)

// collector reads the peers' status at each scrape.
type collector struct{ t *Transport }

func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descAlive, descRTT, descSent, descReceived, descTCP, descGSO} {
		ch <- d
	}
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	for _, s := range c.t.Status() {
		gauge := func(d *prometheus.Desc, v float64) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, s.ID)
		}
		gauge(descAlive, boolToFloat(s.Alive))
		if s.Alive {
			gauge(descRTT, s.RTT.Seconds())
			gauge(descTCP, boolToFloat(s.mediaOverTCP))
			gauge(descGSO, boolToFloat(s.GSO))
		}
		ch <- prometheus.MustNewConstMetric(descSent, prometheus.CounterValue, float64(s.SentBytes), s.ID)
		ch <- prometheus.MustNewConstMetric(descReceived, prometheus.CounterValue, float64(s.ReceivedBytes), s.ID)
	}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
