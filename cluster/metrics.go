package cluster

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/state"
)

// meters holds a node's metrics.
type meters struct {
	propose   prometheus.Histogram
	proposals *prometheus.CounterVec
	stalls    *prometheus.CounterVec
}

// newMeters creates a node's metrics and registers them, unless r is nil.
func newMeters(r prometheus.Registerer, n *Node) meters {
	m := meters{
		propose: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "shoal_cluster_propose_seconds", Help: "Time to commit and apply a Raft proposal, in seconds.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
		}),
		proposals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_cluster_proposals_total", Help: "Raft proposals by result: applied, refused (failed validation), unavailable (not applied), unknown or failed.",
		}, []string{"result"}),
		stalls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "shoal_cluster_disk_stalls_total", Help: "Disk writes that took longer than two seconds, by target (log or state).",
		}, []string{"writing"}),
	}
	if r != nil {
		r.MustRegister(m.propose, m.proposals, m.stalls,
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "shoal_cluster_applied_index", Help: "Index of the last Raft log entry applied to the database.",
			}, func() float64 { return float64(n.Index()) }),
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "shoal_cluster_disk_full", Help: "1 if changes are being rejected because the disk is full, otherwise 0.",
			}, func() float64 {
				if n.room() != nil {
					return 1
				}
				return 0
			}))
	}
	return m
}

// result returns the metric label for a proposal's outcome.
func result(err error) string {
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
