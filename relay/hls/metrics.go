package hls

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live/m3u8"
	"shoal/internal/sys/obs"
)

// kind is the type of resource requested. It is also a metric label.
type kind uint8

const (
	otherKind kind = iota
	playlistKind
	deltaKind
	classicKind
	masterKind
	initKind
	segmentKind
	partKind
	steeringKind
	hashesKind
)

var kindNames = [...]string{"other", "playlist", "delta", "classic", "master", "init", "segment", "part", "steering", "hashes"}

// kindOfFile maps each type of media file to its kind.
var kindOfFile = [...]kind{m3u8.InitFile: initKind, m3u8.SegmentFile: segmentKind, m3u8.PartFile: partKind, m3u8.MergedFile: segmentKind}

// classNames labels the response classes. A viewer who leaves during a held request counts as
// "gone", not as an error.
var classNames = [...]string{"2xx", "4xx", "5xx", "gone"}

// responseClass returns an answer's index in classNames.
func responseClass(a *Answer) int {
	switch {
	case a.clientGone:
		return 3
	case a.Status >= 500:
		return 2
	case a.Status >= 400:
		return 1
	}
	return 0
}

// metrics are updated on every request, so all label values are resolved in advance.
type metrics struct {
	requests [len(kindNames)][len(classNames)]prometheus.Counter
	bytes    [len(kindNames)]prometheus.Counter
	render   prometheus.Histogram
	compress prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer, blocked func() int64) (*metrics, error) {
	f := obs.Try(reg)
	requests := f.CounterVec("shoal_hls_requests_total", "Live HLS requests, by resource type and response class.", "kind", "class")
	bytes := f.CounterVec("shoal_hls_sent_bytes_total", "Content bytes sent over HLS.", "kind")
	f.GaugeFunc("shoal_hls_held_requests", "Blocking requests waiting for a playlist update or part.",
		func() float64 { return float64(blocked()) })
	buckets := prometheus.ExponentialBuckets(10e-6, 2, 12) // 10 µs to 20 ms
	m := &metrics{
		render:   f.Histogram("shoal_hls_render_seconds", "Time taken to render a playlist.", buckets),
		compress: f.Histogram("shoal_hls_compress_seconds", "Time taken to compress a playlist.", buckets),
	}
	for k, kind := range kindNames {
		m.bytes[k] = bytes.WithLabelValues(kind)
		for c, class := range classNames {
			m.requests[k][c] = requests.WithLabelValues(kind, class)
		}
	}
	return m, f.Err()
}

func (m *metrics) count(a *Answer) { m.requests[a.kind][responseClass(a)].Inc() }

func (m *metrics) sent(k kind, n int64) { m.bytes[k].Add(float64(n)) }

func (m *metrics) timeRender(start time.Time) { m.render.Observe(time.Since(start).Seconds()) }

func (m *metrics) timeCompress(start time.Time) { m.compress.Observe(time.Since(start).Seconds()) }
