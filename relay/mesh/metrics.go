package mesh

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/relay/mesh/wire"
)

type metrics struct {
	peers                prometheus.Gauge
	refused, sent, saved prometheus.Counter
	drops                *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		peers:   prometheus.NewGauge(prometheus.GaugeOpts{Name: "shoal_mesh_peers", Help: "Viewers connected to this node's mesh."}),
		refused: counter("shoal_mesh_refused_total", "Mesh connections refused, or closed for invalid or excessive messages."),
		sent:    counter("shoal_mesh_sent_bytes_total", "Bytes of playlists, hashes and signaling sent to mesh peers."),
		saved:   counter("shoal_mesh_saved_bytes_total", "Media bytes that viewers report receiving from each other."),
		drops: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_mesh_dropped_links_total", Help: "Links that viewers closed, by reported reason.",
		}, []string{"reason"}),
	}
	for _, reason := range wire.Reasons {
		m.drops.WithLabelValues(string(reason))
	}
	reg.MustRegister(m.peers, m.refused, m.sent, m.saved, m.drops)
	return m
}
