package peer

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	received, sent  prometheus.Counter
	restarts, skips prometheus.Counter
	fetches         *prometheus.CounterVec
	followers       prometheus.Gauge
}

func newMetrics(r *Relay) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		received: counter("shoal_peer_received_bytes_total", "Media bytes received from other nodes."),
		sent:     counter("shoal_peer_sent_bytes_total", "Media bytes sent to other nodes."),
		restarts: counter("shoal_peer_restarts_total", "Relay restarts caused by a lost or changed source node."),
		skips:    counter("shoal_peer_skips_total", "Skips to the next keyframe caused by a slow link to another node."),
		fetches: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_peer_fetches_total", Help: "Fetches of missing parts from other nodes, by result.",
		}, []string{"result"}),
		followers: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shoal_peer_followers_count", Help: "Nodes relaying from this node, counted once per stream.",
		}),
	}
	if r.Metrics != nil {
		r.Metrics.MustRegister(m.received, m.sent, m.restarts, m.skips, m.fetches, m.followers, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "shoal_peer_followed_lives", Help: "Streams that this node relays from other nodes.",
		}, func() float64 { return float64(len(r.Following())) }))
	}
	return m
}
