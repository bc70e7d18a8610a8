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

// Results is the source of the whole cluster's results.
type Results interface {
	// VideoResults returns the latest results about videos, without waiting for other nodes.
	VideoResults() []health.Result
}

// ReportChecks turns the problems of this node's broadcasts into findings, until ctx ends. The status in
// the studio, the lists and the control links, and later the summary, all come from those.
func (m *Monitor) ReportChecks(ctx context.Context, cluster Results) {
	for range retry.Every(ctx, sampleInterval) {
		open := m.o.Lives.Local()
		if len(open) == 0 {
			continue
		}
		results := cluster.VideoResults()
		for i := range open {
			m.o.Lives.ReportChecks(open[i].ID, checked(&open[i], results))
		}
	}
}

// checked sums up the results that concern a broadcast or a rehearsal.
func checked(s *broadcast.Status, results []health.Result) vitals.Checked {
	stream := string(cmp.Or(s.RehearsalOf, s.ID))
	var c vitals.Checked
	hasSource := false
	for i := range results {
		r := &results[i]
		if r.Scope != health.OfBroadcast || !r.Concerns(stream) {
			continue
		}
		hasSource = hasSource || r.Check == sourceCheck
		c.Pending = c.Pending || r.IsPending()
		// A result with a Finding is already in the stream's status, and is not added again.
		if r.IsProblem() && r.Finding == "" {
			c.Findings = addFinding(c.Findings, r)
		}
	}
	c.Pending = c.Pending || !hasSource // the checks have not run since the stream began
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
