package icecast

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

type metrics struct {
	listeners, conversions            prometheus.Gauge
	refused, slowListeners, sentBytes prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) metrics {
	f := obs.Must(reg)
	return metrics{
		listeners:     f.Gauge("shoal_radio_listeners", "Connected /listen clients."),
		conversions:   f.Gauge("shoal_radio_conversions", "ffmpeg processes that convert audio for /listen clients."),
		refused:       f.Counter("shoal_radio_refused_listeners_total", "Listeners refused because a listener limit was reached."),
		slowListeners: f.Counter("shoal_radio_slow_listeners_total", "Listeners disconnected for falling behind."),
		sentBytes:     f.Counter("shoal_radio_sent_bytes_total", "Audio and title bytes sent to listeners."),
	}
}
