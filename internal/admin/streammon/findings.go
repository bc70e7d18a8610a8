package streammon

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
)

// Results provides the health check results of the whole cluster.
type Results interface {
	// VideoResults returns the latest results about videos, without waiting for other nodes.
	VideoResults() []health.Result
}

// ReportChecks copies the problems that health checks have found into the status of this node's
// broadcasts, until ctx ends. There, a problem is called a finding. The studio, the lists, the
// control links and the broadcast's summary all show findings.
func (m *Monitor) ReportChecks(ctx context.Context, cluster Results) {
	for range retry.Every(ctx, sampleInterval) {
		open := m.o.Lives.Local()
		if len(open) == 0 {
			continue
		}
		results := cluster.VideoResults()
		for i := range open {
			m.o.Lives.ReportChecks(open[i].ID, summarizeResults(&open[i], results))
		}
	}
}

// summarizeResults sums up the results that concern a broadcast or a rehearsal.
func summarizeResults(s *broadcast.Status, results []health.Result) vitals.Checked {
	stream := string(cmp.Or(s.RehearsalOf, s.ID))
	var c vitals.Checked
	sourceCheckRan := false
	for i := range results {
		r := &results[i]
		if r.Scope != health.OfBroadcast || !r.Concerns(stream) {
			continue
		}
		sourceCheckRan = sourceCheckRan || r.Check == sourceCheck
		c.Pending = c.Pending || r.IsPending()
		// r.Finding is set if the result was derived from a finding, which the status already has.
		if r.IsProblem() && r.Finding == "" {
			c.Findings = addFinding(c.Findings, r)
		}
	}
	c.Pending = c.Pending || !sourceCheckRan // the checks have not run since the stream began
	return c
}

// addFinding adds a problem to a list that has one finding per code.
func addFinding(all []vitals.Finding, r *health.Result) []vitals.Finding {
	i := slices.IndexFunc(all, func(f vitals.Finding) bool { return f.Code == r.Reason })
	if i < 0 {
		i = len(all)
		all = append(all, vitals.Finding{
			Code:      r.Reason,
			Severity:  severityOf(r),
			Since:     time.Now().Add(-r.Age()),
			Values:    map[string]float64{"count": float64(r.Count)},
			FromCheck: true,
			Text:      r.Text,
		})
	}
	if r.Label != "" && !slices.Contains(all[i].Items, r.Label) {
		all[i].Items = append(all[i].Items, r.Label)
	}
	return all
}

func severityOf(r *health.Result) vitals.Severity {
	// The finding about the quota has always been a warning, although its alert is a failure.
	if r.Warning || r.Reason == quotaExceeded.Code {
		return vitals.Warning
	}
	return vitals.Error
}
