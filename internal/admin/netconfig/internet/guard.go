package internet

import (
	"net/http"
	"path"
	"slices"

	"shoal/internal/api"
	"shoal/internal/config"
	"shoal/internal/network/carrier"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// localPaths are never served through the router.
var localPaths = []string{"/metrics", carrier.Path, "/welcome", "/setup", "/api/v1/shoal/appliance/claim"}

// Shield makes a new HTTPS listener refuse clients on the Internet if the node has ever been opened
// to the Internet, because the router may still forward the port. That protects a node that is
// starting or in recovery. A running Service removes the filter if the node is open.
func Shield(cfg *config.Config, https *listen.TCP) {
	stored, _ := readSettings(cfg.Data) // after an error, these are the settings of a closed node
	wasOpened := stored.Access != ""
	// A node that does not use its own certificate authority is published by its operator instead.
	if wasOpened && cfg.TLS.LocalCA {
		https.Refuse(isOutside)
	}
}

// Guard refuses requests for localPaths that may have come through the router, which forwards only
// HTTPS. The TLS server name does not prove that a request is local, because the client chooses it.
// So Guard also checks the client's address.
func (s *Service) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mayBeForwarded := r.TLS != nil && s.access() != "" // access is "" unless the node was ever opened
		if mayBeForwarded && slices.Contains(localPaths, path.Clean(r.URL.Path)) && !s.isDirect(r) {
			httpd.WriteError(w, &httpd.Error{Status: http.StatusForbidden, Message: "This address is available only on the local network."})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isDirect reports whether a request has certainly not come through the router: it does not use the
// public name, and its client is on one of the node's own subnets.
func (s *Service) isDirect(r *http.Request) bool {
	return !s.usesPublicName(r) && isNeighbor(api.RemoteAddr(r))
}
