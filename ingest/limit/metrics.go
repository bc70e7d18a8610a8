package limit

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live/broadcast"
	"shoal/internal/sys/obs"
)

// Metrics are the shoal_ingest_* series of one protocol.
type Metrics struct {
	Connections prometheus.Gauge
	Sessions    prometheus.Gauge
	Bytes       prometheus.Counter
	Packets     *prometheus.CounterVec // by kind
	Refused     *prometheus.CounterVec // by reason
	Dropped     *prometheus.CounterVec // by reason
	Departures  *prometheus.CounterVec // by how the session ended
}

// NewMetrics registers a protocol's metrics on reg, which may be nil.
func NewMetrics(protocol string, reg prometheus.Registerer) *Metrics {
	f := obs.Must(prometheus.WrapRegistererWith(prometheus.Labels{"protocol": protocol}, reg))
	m := &Metrics{
		Connections: f.Gauge("shoal_ingest_connections", "Open ingest connections, whether or not they are publishing."),
		Sessions:    f.Gauge("shoal_ingest_sessions", "Encoders currently publishing."),
		Bytes:       f.Counter("shoal_ingest_received_bytes_total", "Bytes received, including unauthenticated and dropped data."),
		Packets: f.CounterVec("shoal_ingest_packets_total",
			"Access units, sequence headers and metadata messages received from encoders.", "kind"),
		Refused: f.CounterVec("shoal_ingest_refused_total", "Connections rejected or closed by the server, by reason.", "reason"),
		Dropped: f.CounterVec("shoal_ingest_dropped_total", "Messages dropped without closing the connection.", "reason"),
		Departures: f.CounterVec("shoal_ingest_departures_total",
			"Publishing sessions ended, by outcome: goodbye (clean stop), lost (connection lost), expelled (closed by the server).",
			"departure"),
	}
	for _, d := range []broadcast.DisconnectReason{broadcast.CleanStop, broadcast.Lost, broadcast.Expelled} {
		// Start at zero, so that rate() sees the first increment.
		m.Departures.WithLabelValues(d.String())
	}
	return m
}
