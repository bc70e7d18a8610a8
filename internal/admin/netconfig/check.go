package netconfig

import (
	"context"

	"shoal/internal/sys/health"
)

var networkError = &health.Reason{Code: "network_error", Page: "/admin/internet?node={subject}#address"}

// StartCheck reports the network settings that failed to start. failures returns one error per
// line, and "" if all have started.
func StartCheck(failures func() string) health.Check {
	observe := func(context.Context) ([]health.Result, error) {
		// If always returns exactly one result, which is good or bad.
		detail := failures()
		results := networkError.If(detail != "")
		results[0].Detail = detail
		return results, nil
	}
	return health.Check{Name: "network", Reasons: []*health.Reason{networkError}, Observe: observe}
}
