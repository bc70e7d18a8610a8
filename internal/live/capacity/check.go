package capacity

import (
	"context"

	"shoal/internal/sys/health"
)

var nodeFull = &health.Reason{Code: "node_full", Warning: true, Page: "/admin/internet#capacity"}

// Check reports that the node has no capacity for more viewers.
func (l *Limiter) Check() health.Check {
	observe := func(context.Context) ([]health.Result, error) { return nodeFull.If(l.Status().Full), nil }
	return health.Check{Name: "capacity", Reasons: []*health.Reason{nodeFull}, Observe: observe}
}
