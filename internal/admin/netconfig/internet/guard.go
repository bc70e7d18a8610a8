package internet

import (
	"net"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strings"

	"shoal/internal/api"
	"shoal/internal/config"
	"shoal/internal/network/carrier"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/network/portmap"
)

// localPaths are never served through the router.
var localPaths = []string{"/metrics", carrier.Path, "/welcome", "/setup", "/api/v1/shoal/appliance/claim"}

// isRouter matters because some routers replace the source of forwarded connections with their own.
func isRouter(a netip.Addr) bool {
	gateway, err := portmap.DefaultGateway()
	return err == nil && a == gateway
}

// isNeighbor reports whether a client is on one of the node's own subnets, and is not the router.
func isNeighbor(a netip.Addr) bool {
	own, _ := net.InterfaceAddrs()
	return !isRouter(a) && slices.ContainsFunc(own, func(o net.Addr) bool {
		subnet, err := netip.ParsePrefix(o.String())
		return err == nil && subnet.Contains(a.WithZone(""))
	})
}

// isOutside reports whether a client may be on the Internet. Other private subnets and VPNs are not.
func isOutside(a netip.Addr) bool {
	if a.IsPrivate() || sharedSpace.Contains(a) {
		return isRouter(a)
	}
	return !isNeighbor(a)
}

// Shield keeps the Internet away from a new HTTPS listener if the router may forward to it. That
// covers a node that is starting or in recovery. A Service lifts it if the node is open.
func Shield(cfg *config.Config, https *listen.TCP) {
	if stored, _ := readSettings(cfg.Data); stored.Access != "" && cfg.TLS.LocalCA {
		https.Refuse(isOutside)
	}
}

// Guard refuses requests for localPaths that may have come through the router, which forwards only
// HTTPS. It checks the source too, because the client chooses the name.
func (s *Service) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && s.access() != "" && slices.Contains(localPaths, path.Clean(r.URL.Path)) && !s.isDirect(r) {
			httpd.WriteError(w, &httpd.Error{Status: http.StatusForbidden, Message: "This address is available only on the local network."})
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *Service) isDirect(r *http.Request) bool {
	name := s.settings.Load().Account.Name
	usesPublicName := name != "" && strings.EqualFold(r.TLS.ServerName, name)
	return !usesPublicName && isNeighbor(api.RemoteAddr(r))
}
