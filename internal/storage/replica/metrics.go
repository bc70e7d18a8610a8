package replica

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

type metrics struct {
	received, sent                     prometheus.Counter
	merged, removed, failed, corrected prometheus.Counter
	lacking                            prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "shoal_copies_" + name + "_total", Help: help})
	}
	m := &metrics{
		received:  counter("received_bytes", "Recording bytes received from other nodes."),
		sent:      counter("sent_bytes", "Recording bytes sent to other nodes."),
		merged:    counter("merged_recordings", "Recordings into which missing segments were merged."),
		removed:   counter("removed_recordings", "Local replicas removed because the recording was deleted or has enough other replicas."),
		failed:    counter("failures", "Failed attempts to fetch, compare or remove a replica. Failures are retried."),
		corrected: counter("corrected_recordings", "Recordings found to be longer than their duration in the catalog."),
		lacking: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shoal_copies_lacking_recordings", Help: "Recordings with too few complete replicas on reachable nodes.",
		}),
	}
	var errs []error
	for _, one := range []prometheus.Collector{m.received, m.sent, m.merged, m.removed, m.failed, m.corrected, m.lacking} {
		errs = append(errs, reg.Register(one))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("register replication metrics: %w", err)
	}
	return m, nil
}

type archiveMetrics struct {
	working, waiting prometheus.Gauge
	put, failed      prometheus.Counter
}

func newArchiveMetrics(reg prometheus.Registerer) (*archiveMetrics, error) {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "shoal_copies_bucket_" + name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "shoal_copies_bucket_" + name + "_total", Help: help})
	}
	m := &archiveMetrics{
		working: gauge("working", "Whether S3 reads, uploads and deletions all work (1) or not (0)."),
		waiting: gauge("waiting_recordings", "Recordings waiting to be uploaded to S3 by this node."),
		put:     counter("put_recordings", "Recordings uploaded to S3 or completed there."),
		failed:  counter("failures", "Failed S3 requests. Failures are retried."),
	}
	var errs []error
	for _, one := range []prometheus.Collector{m.working, m.waiting, m.put, m.failed} {
		errs = append(errs, reg.Register(one))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("register S3 replication metrics: %w", err)
	}
	return m, nil
}
