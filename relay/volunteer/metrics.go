package volunteer

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
	"shoal/relay/volunteer/link"
)

func (r *Relay) registerMetrics() {
	f := obs.Must(r.opts.Metrics)
	f.GaugeFunc("shoal_relay_connected", "1 if this relay is connected to its cluster.", func() float64 {
		state, _ := r.state()
		return obs.OneIf(state == Connected)
	})
	f.GaugeFunc("shoal_relay_upload_limit_bits_per_second", "This relay's upload limit.", func() float64 {
		return float64(r.opts.UploadLimit)
	})
	f.GaugeFunc("shoal_relay_remote_viewers", "Viewers that this relay serves through the mesh.", func() float64 {
		return float64(r.remoteViewers.Load())
	})
	f.GaugeFunc("shoal_relay_local_viewers", "Viewers who watch at this relay's own address.", func() float64 {
		return float64(r.usage().LocalViewers)
	})
	f.GaugeFunc("shoal_relay_reachable", "1 if a test has shown that the Internet can reach this relay's port over IPv4.", func() float64 {
		return obs.OneIf(r.port.reachability().IPv4 == link.PortOpen)
	})
	r.opts.Metrics.MustRegister(
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "shoal_relay_remote_sent_bytes_total",
			Help: "Bytes that this relay sent through the mesh and to other relays.",
		}, func() float64 { return float64(r.remoteBytes.Load()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "shoal_relay_local_sent_bytes_total",
			Help: "Bytes that this relay sent over HTTP.",
		}, func() float64 { return float64(r.LocalBytes.Load()) }),
	)
}
