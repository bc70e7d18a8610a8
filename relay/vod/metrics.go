package vod

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// kind is the type of resource requested. It is also a metric label.
type kind uint8

const (
	otherKind kind = iota
	masterKind
	playlistKind
	fileKind
	downloadKind
	rewindMasterKind
	rewindKind
	segmentKind
	initKind
	steeringKind
	rewindSteeringKind
	hashesKind
)

var kindNames = [...]string{
	"other", "master", "playlist", "file", "movie", "dvr_master", "dvr",
	"segment", "init", "steering", "dvr_steering", "hashes",
}

// Results of requests.
const (
	served    = iota
	forwarded // forwarded to another node
	refused
	failed
)

var resultNames = [...]string{"served", "passed", "refused", "failed"}

type metrics struct {
	requests [len(kindNames)][len(resultNames)]prometheus.Counter
	render   prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer, cachedBytes func() int64) (*metrics, error) {
	f := obs.Try(reg)
	requests := f.CounterVec("shoal_vod_requests_total", "Requests for recordings, by resource type and result.", "kind", "result")
	m := &metrics{
		render: f.Histogram("shoal_vod_render_seconds", "Time taken to render and compress a recording's playlist.",
			prometheus.ExponentialBuckets(250e-6, 2, 12)), // 250 µs to 0.5 s
	}
	f.GaugeFunc("shoal_vod_playlists_bytes", "Memory used by cached playlists of recordings.",
		func() float64 { return float64(cachedBytes()) })
	for k, kind := range kindNames {
		for r, result := range resultNames {
			m.requests[k][r] = requests.WithLabelValues(kind, result)
		}
	}
	return m, f.Err()
}

func (m *metrics) timeRender(start time.Time) { m.render.Observe(time.Since(start).Seconds()) }
