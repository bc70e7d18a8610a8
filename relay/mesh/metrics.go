package mesh

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
	"shoal/relay/mesh/wire"
)

type metrics struct {
	peers                prometheus.Gauge
	refused, sent, saved prometheus.Counter
	drops                *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := obs.Must(reg)
	m := &metrics{
		peers:   f.Gauge("shoal_mesh_peers", "Viewers connected to this node's mesh."),
		refused: f.Counter("shoal_mesh_refused_total", "Mesh connections refused, or closed for invalid or excessive messages."),
		sent:    f.Counter("shoal_mesh_sent_bytes_total", "Bytes of playlists, hashes and signaling sent to mesh peers."),
		saved:   f.Counter("shoal_mesh_saved_bytes_total", "Media bytes that viewers report receiving from each other."),
		drops:   f.CounterVec("shoal_mesh_dropped_links_total", "Links that viewers closed, by reported reason.", "reason"),
	}
	for _, reason := range wire.Reasons {
		m.drops.WithLabelValues(string(reason))
	}
	return m
}
