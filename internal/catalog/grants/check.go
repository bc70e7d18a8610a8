package grants

import (
	"context"

	"shoal/internal/sys/health"
)

var reviewPending = &health.Reason{Code: "review_pending", Warning: true, Page: "/admin/access"}

// Check reports that grants or videos from a restored backup wait for an administrator.
func (r *Review) Check() health.Check {
	return health.Check{Name: "review", Reasons: []*health.Reason{reviewPending}, Observe: r.observe}
}

func (r *Review) observe(ctx context.Context) ([]health.Result, error) {
	waiting, err := r.Count(ctx)
	if err != nil {
		return nil, err
	}
	results := reviewPending.If(waiting > 0)
	// Reason.If always returns exactly one result.
	results[0].Count = waiting
	return results, nil
}
