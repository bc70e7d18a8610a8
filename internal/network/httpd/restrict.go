package httpd

import (
	"net/http"
	"net/netip"
)

// RestrictToNetworks restricts h to the given networks and responds 403 to others. It also rejects
// proxied requests, which all appear to come from the proxy's address.
func RestrictToNetworks(networks []netip.Prefix, h http.Handler) http.Handler {
	return HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		if !containsAddr(networks, r.RemoteAddr) || isProxied(r.Header) {
			return &Error{
				Status:  http.StatusForbidden,
				Message: "access is restricted to direct (not proxied) requests from the networks in metrics.allow",
			}
		}
		h.ServeHTTP(w, r)
		return nil
	})
}

func containsAddr(networks []netip.Prefix, remote string) bool {
	from, err := netip.ParseAddrPort(remote)
	if err != nil {
		return false
	}
	addr := from.Addr().Unmap().WithZone("")
	for _, n := range networks {
		if n.Contains(addr) {
			return true
		}
	}
	return false
}
