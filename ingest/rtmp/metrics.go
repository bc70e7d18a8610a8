package rtmp

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/ingest/guard"
	"shoal/ingest/limit"
)

// metrics holds a server's series. All ingest protocols share the names; these have the label
// protocol="rtmp".
type metrics struct {
	connections prometheus.Gauge
	sessions    prometheus.Gauge
	bytes       prometheus.Counter
	packets     map[guard.Kind]prometheus.Counter
	refused     *prometheus.CounterVec
	dropped     *prometheus.CounterVec
	departures  *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := limit.NewMetrics("rtmp", reg)
	return &metrics{
		connections: m.Connections, sessions: m.Sessions, bytes: m.Bytes,
		refused: m.Refused, dropped: m.Dropped, departures: m.Departures,
		packets: map[guard.Kind]prometheus.Counter{
			guard.Audio: m.Packets.WithLabelValues("audio"),
			guard.Video: m.Packets.WithLabelValues("video"),
			guard.Data:  m.Packets.WithLabelValues("data"),
		},
	}
}
