package app

import (
	"context"
	"errors"
	"os"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/firmware/board/metrics"
)

// setUpMonitoring registers the metrics that describe the node as a whole.
func (n *Node) setUpMonitoring(context.Context) error {
	quorum := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "shoal_cluster_quorum", Help: "1 if this node is in contact with a quorum.",
	}, func() float64 {
		if n.cluster.Quorum() {
			return 1
		}
		return 0
	})
	return errors.Join(n.metrics.Register(quorum), n.metrics.Register(metrics.Collector{Root: os.DirFS("/")}))
}
