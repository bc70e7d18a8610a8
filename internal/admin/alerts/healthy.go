package alerts

import (
	"context"
	"slices"
)

// Healthy reports whether no reachable node has a failure that calls for an alert.
func (m *Monitor) Healthy(ctx context.Context) bool {
	return !slices.ContainsFunc(m.collect(ctx, query{}).Problems, Problem.isOngoingFailure)
}

// isOngoingFailure excludes warnings, past events, and problems that are too recent to alert about.
func (p Problem) isOngoingFailure() bool {
	policy := policies[p.Kind]
	return !p.Warning && !policy.isEvent && p.age() >= policy.delay
}
