package netconfig

import (
	"context"

	"shoal/internal/sys/health"
)

var networkError = &health.Reason{Code: "network_error", Page: "/admin/internet?node={subject}#address"}

// StartCheck reports the network settings that failed to start; see Store.Failures.
func StartCheck(failures string) health.Check {
	observe := func(context.Context) ([]health.Result, error) {
		results := networkError.If(failures != "")
		results[0].Detail = failures
		return results, nil
	}
	return health.Check{Name: "network", Reasons: []*health.Reason{networkError}, Observe: observe}
}
