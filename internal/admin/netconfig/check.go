package netconfig

import (
	"context"

	"shoal/internal/sys/health"
)

var networkError = &health.Reason{Code: "network_error", Page: "/admin/internet?node={subject}#address"}

// StartCheck reports the network settings that failed to start. failures has one error per
// line, and is empty if all have started.
func StartCheck(failures string) health.Check {
	observe := func(context.Context) ([]health.Result, error) {
		// If always returns exactly one result, which is good or bad.
		results := networkError.If(failures != "")
		results[0].Detail = failures
		return results, nil
	}
	return health.Check{Name: "network", Reasons: []*health.Reason{networkError}, Observe: observe}
}
