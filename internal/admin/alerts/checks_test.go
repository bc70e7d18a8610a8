package alerts

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"shoal/firmware/board"
	"shoal/ingest/limit"
	"shoal/internal/admin/servers"
	"shoal/internal/admin/streammon"
	"shoal/internal/live/capacity"
	"shoal/internal/network/acme"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// testNode is a node whose name is its ID, and on which every video is named "Night".
type testNode string

func (n testNode) ID() string                { return string(n) }
func (n testNode) Name() string              { return string(n) }
func (testNode) Title(string) (string, bool) { return "Night", true }

// newChecks returns a node's checks, which find the given problems with the features' real reasons.
func newChecks(node string, problems func() []Problem) *health.Monitor {
	features := slices.Concat(
		new(streammon.Monitor).Checks(),
		new(blob.Store).Checks(),
		servers.Cluster{}.Checks(),
		lifecycle.Outcomes{}.Checks(),
		[]health.Check{damage.Check(""), acme.Check(nil), board.PowerCheck(nil)},
		[]health.Check{new(capacity.Limiter).Check(), new(limit.Mistakes).Check()},
	)
	check := health.Check{Name: "test"}
	for _, feature := range features {
		check.Reasons = append(check.Reasons, feature.Reasons...)
	}
	check.Observe = func(context.Context) (results []health.Result, _ error) {
		for _, p := range problems() {
			results = append(results, health.Result{
				State: health.Bad, Reason: p.Kind, Warning: p.Warning, Subject: p.Subject, Name: p.Name, Detail: p.Detail, Event: p.Event,
			})
		}
		return results, nil
	}
	m := health.NewMonitor(testNode(node), testNode(node), nil)
	m.Add(check)
	return m
}

// runChecks runs checks that always find the given problems. It needs virtual time.
func runChecks(t *testing.T, problems ...Problem) *health.Monitor {
	m := newChecks("a", func() []Problem { return problems })
	go m.Run(t.Context())
	synctest.Wait()
	return m
}

// observe returns the problems that one run of a check finds.
func observe(t *testing.T, c health.Check) []Problem {
	results, err := c.Observe(t.Context())
	assert.NoError(t, err)
	return problemsOf(results)
}
