package cluster

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
	"shoal/internal/sys/obs"
)

// metrics holds a node's metrics.
type metrics struct {
	propose   prometheus.Histogram
	proposals *prometheus.CounterVec
	stalls    *prometheus.CounterVec
}

// newMetrics creates a node's metrics and registers them, unless r is nil.
func newMetrics(r prometheus.Registerer, n *Node) metrics {
	f := obs.Must(r)
	m := metrics{
		propose: f.Histogram("shoal_cluster_propose_seconds", "Time to commit and apply a Raft proposal, in seconds.",
			prometheus.ExponentialBuckets(0.001, 2, 14)),
		proposals: f.CounterVec("shoal_cluster_proposals_total",
			"Raft proposals by result: applied, refused (failed validation), unavailable (not applied), unknown or failed.", "result"),
		stalls: f.CounterVec("shoal_cluster_disk_stalls_total",
			"Disk writes that took longer than two seconds, by target (log or state).", "writing"),
	}
	f.GaugeFunc("shoal_cluster_applied_index", "Index of the last Raft log entry applied to the database.",
		func() float64 { return float64(n.Index()) })
	f.GaugeFunc("shoal_cluster_disk_full", "1 if changes are being rejected because the disk is full, otherwise 0.",
		func() float64 { return obs.OneIf(n.checkReserve() != nil) })
	return m
}

// resultLabel returns the metric label for a proposal's outcome.
func resultLabel(err error) string {
	var refusal *state.Refusal
	switch {
	case err == nil:
		return "applied"
	case errors.As(err, &refusal):
		return "refused"
	case errors.Is(err, state.ErrUnavailable):
		return "unavailable"
	case errors.Is(err, state.ErrUnknownOutcome):
		return "unknown"
	}
	return "failed"
}
