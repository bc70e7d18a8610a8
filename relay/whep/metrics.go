package whep

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

type metrics struct {
	sessions, transcoders             prometheus.Gauge
	refused, sentBytes, retransmitted prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) metrics {
	f := obs.Must(reg)
	return metrics{
		sessions:      f.Gauge("shoal_whep_sessions", "WHEP sessions, including those still connecting."),
		transcoders:   f.Gauge("shoal_whep_transcoders", "ffmpeg processes converting audio to Opus."),
		refused:       f.Counter("shoal_whep_refused_offers_total", "WHEP offers answered with an error."),
		sentBytes:     f.Counter("shoal_whep_sent_bytes_total", "RTP payload bytes sent, including retransmissions."),
		retransmitted: f.Counter("shoal_whep_retransmitted_packets_total", "RTP packets sent again after a NACK."),
	}
}
