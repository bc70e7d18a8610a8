package peer

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

type metrics struct {
	received, sent  prometheus.Counter
	restarts, skips prometheus.Counter
	fetches         *prometheus.CounterVec
	followers       prometheus.Gauge
}

func newMetrics(r *Relay) *metrics {
	f := obs.Must(r.Metrics)
	m := &metrics{
		received: f.Counter("shoal_peer_received_bytes_total", "Media bytes received from other nodes."),
		sent:     f.Counter("shoal_peer_sent_bytes_total", "Media bytes sent to other nodes."),
		restarts: f.Counter("shoal_peer_restarts_total", "Relay restarts caused by a lost or changed source node."),
		skips: f.Counter("shoal_peer_skips_total",
			"Keyframe groups whose video was dropped because of a slow link to another node or a relay."),
		fetches:   f.CounterVec("shoal_peer_fetches_total", "Fetches of missing parts from other nodes, by result.", "result"),
		followers: f.Gauge("shoal_peer_followers_count", "Nodes relaying from this node, counted once per stream."),
	}
	f.GaugeFunc("shoal_peer_followed_lives", "Streams that this node relays from other nodes.",
		func() float64 { return float64(len(r.Following())) })
	return m
}
