package alerts

import (
	"context"
	"slices"

	"shoal/internal/sys/health"
)

// Healthy reports whether no reachable node has a failure that calls for an alert, and no
// health check is left without a result (health.Unchecked).
func (m *Monitor) Healthy(ctx context.Context) bool {
	return !slices.ContainsFunc(m.collect(ctx, query{}).Problems, m.isOngoingFailure)
}

// isOngoingFailure excludes warnings, past events, and problems that are too recent to alert about.
func (m *Monitor) isOngoingFailure(p Problem) bool {
	reason := m.reason(p)
	if reason == health.Unchecked {
		return true
	}
	return !p.Warning && !reason.IsEvent && p.age() >= reason.EmailDelay
}
