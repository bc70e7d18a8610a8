package httpd

import (
	"net/http"
	"net/netip"
)

// Private gives a handler's answers to the given networks only; others get 403. A request that came through a proxy is
// refused too: behind one, everybody seems to come from the proxy's own address.
func Private(networks []netip.Prefix, h http.Handler) http.Handler {
	return HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		if !within(networks, r.RemoteAddr) || proxied(r.Header) {
			return &Error{
				Status:  http.StatusForbidden,
				Message: "access is restricted to direct (not proxied) requests from the networks in metrics.allow",
			}
		}
		h.ServeHTTP(w, r)
		return nil
	})
}

func within(networks []netip.Prefix, remote string) bool {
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
