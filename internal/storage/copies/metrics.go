package copies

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
		received:  counter("received_bytes", "Bytes of recordings that came from other nodes."),
		sent:      counter("sent_bytes", "Bytes of recordings that went to other nodes."),
		merged:    counter("merged_recordings", "Recordings to which what they lacked was added."),
		removed:   counter("removed_recordings", "Recordings that were removed here: deleted elsewhere, or on enough other nodes."),
		failed:    counter("failures", "Attempts to fetch, compare or give up a recording that failed; they are made again."),
		corrected: counter("corrected_recordings", "Recordings that turned out to be longer than the catalog knew."),
		lacking: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "shoal_copies_lacking_recordings", Help: "Recordings that have fewer whole copies on living nodes than they should.",
		}),
	}
	var errs []error
	for _, one := range []prometheus.Collector{m.received, m.sent, m.merged, m.removed, m.failed, m.corrected, m.lacking} {
		errs = append(errs, reg.Register(one))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("register the metrics of copies: %w", err)
	}
	return m, nil
}

// archiveMetrics are those of the bucket.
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
		working: gauge("working", "Whether the S3 bucket did what it was asked for last: 1, else 0."),
		waiting: gauge("waiting_recordings", "Recordings that this node has yet to put into the S3 bucket."),
		put:     counter("put_recordings", "Recordings that were put into the S3 bucket, or completed there."),
		failed:  counter("failures", "Requests to the S3 bucket that failed; they are made again."),
	}
	var errs []error
	for _, one := range []prometheus.Collector{m.working, m.waiting, m.put, m.failed} {
		errs = append(errs, reg.Register(one))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("register the metrics of the bucket's copies: %w", err)
	}
	return m, nil
}
