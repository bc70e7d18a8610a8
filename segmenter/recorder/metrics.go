package recorder

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// Metrics holds the metrics of all recorders on a node. It is safe for concurrent use.
type Metrics struct {
	written, lost, faults prometheus.Counter
	running               prometheus.Gauge
	write, sync           prometheus.Histogram
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	f := obs.Try(reg)
	buckets := prometheus.ExponentialBuckets(50e-6, 4, 10) // 50 µs to 13 s
	m := &Metrics{
		written: f.Counter("shoal_recorder_written_bytes_total", "Bytes of media and index written to recordings."),
		lost:    f.Counter("shoal_recorder_lost_seconds_total", "Seconds of main-rendition media that could not be recorded."),
		faults:  f.Counter("shoal_recorder_faults_total", "Recording interruptions caused by write failures."),
		running: f.Gauge("shoal_recorder_running_recordings", "Recordings in progress."),
		write:   f.Histogram("shoal_recorder_write_seconds", "Time taken to write a batch of media.", buckets),
		sync:    f.Histogram("shoal_recorder_sync_seconds", "Time taken to sync written media to disk.", buckets),
	}
	return m, f.Err()
}

func (m *Metrics) observeWrite(bytes int64, elapsed time.Duration) {
	if m != nil {
		m.written.Add(float64(bytes))
		m.write.Observe(elapsed.Seconds())
	}
}

func (m *Metrics) observeSync(elapsed time.Duration) {
	if m != nil {
		m.sync.Observe(elapsed.Seconds())
	}
}

func (m *Metrics) countFault() {
	if m != nil {
		m.faults.Inc()
	}
}

func (m *Metrics) addLost(lost time.Duration) {
	if m != nil {
		m.lost.Add(lost.Seconds())
	}
}

func (m *Metrics) addRunning(delta float64) {
	if m != nil {
		m.running.Add(delta)
	}
}
