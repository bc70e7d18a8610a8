package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// metrics holds the metrics for replication between nodes.
type metrics struct {
	received, sent                     prometheus.Counter
	merged, removed, failed, corrected prometheus.Counter
	underReplicated                    prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	f := obs.Try(reg)
	m := &metrics{
		received: f.Counter("shoal_copies_received_bytes_total", "Recording bytes received from other nodes."),
		sent:     f.Counter("shoal_copies_sent_bytes_total", "Recording bytes sent to other nodes."),
		merged:   f.Counter("shoal_copies_merged_recordings_total", "Recordings into which missing segments were merged."),
		removed: f.Counter("shoal_copies_removed_recordings_total",
			"Local replicas removed because the recording was deleted or has enough other replicas."),
		failed: f.Counter("shoal_copies_failures_total",
			"Failed attempts to fetch, compare or remove a replica. Failures are retried."),
		corrected: f.Counter("shoal_copies_corrected_recordings_total",
			"Recordings found to be longer than their duration in the catalog."),
		underReplicated: f.Gauge("shoal_copies_lacking_recordings", "Recordings with too few complete replicas on reachable nodes."),
	}
	return m, f.Err()
}

// archiveMetrics holds the metrics for the S3 bucket.
type archiveMetrics struct {
	working, waiting prometheus.Gauge
	put, failed      prometheus.Counter
}

func newArchiveMetrics(reg prometheus.Registerer) (*archiveMetrics, error) {
	f := obs.Try(reg)
	m := &archiveMetrics{
		working: f.Gauge("shoal_copies_bucket_working", "Whether S3 reads, uploads and deletions all work (1) or not (0)."),
		waiting: f.Gauge("shoal_copies_bucket_waiting_recordings", "Recordings waiting to be uploaded to S3 by this node."),
		put:     f.Counter("shoal_copies_bucket_put_recordings_total", "Recordings uploaded to S3 or completed there."),
		failed:  f.Counter("shoal_copies_bucket_failures_total", "Failed S3 requests. Failures are retried."),
	}
	return m, f.Err()
}
