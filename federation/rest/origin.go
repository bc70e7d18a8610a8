package rest

import (
	"net/http"
	"net/netip"
	"strings"

	"shoal/internal/api"
)

// Origin returns the instance's origin as the client sees it, such as "https://live.example.org".
func (a *API) Origin(r *http.Request) (string, error) {
	o, err := a.server.Origin(r)
	return o.String(), err
}

// fromLoopback reports whether a request comes from the node itself and uses a loopback host name.
// It checks the connection too, because any client can forge a Host header.
func fromLoopback(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	if !remote.Addr().Unmap().IsLoopback() {
		return false
	}
	return isLoopback(api.Origin{Host: r.Host}.Hostname())
}

func isLoopback(name string) bool {
	if name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	addr, err := netip.ParseAddr(name)
	return err == nil && addr.IsLoopback()
}
