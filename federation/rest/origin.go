package rest

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"shoal/internal/network/httpd"
)

// origin is the scheme and host at which a client reaches this instance. Unless it is the
// configured public URL, it comes from the client's Host header and must not be reused for other
// requests.
type origin struct {
	scheme string
	host   string // with the port, where there is one
}

// String returns scheme://host.
func (o origin) String() string { return o.scheme + "://" + o.host }

// name returns the host without its port or IPv6 brackets.
func (o origin) name() string {
	if host, _, err := net.SplitHostPort(o.host); err == nil {
		return host
	}
	return strings.Trim(o.host, "[]")
}

// parsePublicURL parses the configured public URL, which may have only a scheme and a host.
func parsePublicURL(text string) (origin, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || !httpd.IsHost(u.Host) || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
		return origin{}, fmt.Errorf("invalid public URL %q: expected a URL without a path, such as https://live.example.org", text)
	}
	return origin{u.Scheme, strings.ToLower(u.Host)}, nil
}

// Origin returns the instance's origin as the client sees it, such as "https://live.example.org".
func (a *API) Origin(r *http.Request) (string, error) {
	o, err := a.originOf(r)
	return o.String(), err
}

// originOf returns the public URL's origin, or else the one that the request used.
func (a *API) originOf(r *http.Request) (origin, error) {
	if a.public.host != "" {
		return a.public, nil
	}
	if !httpd.IsHost(r.Host) {
		return origin{}, refuse(http.StatusBadRequest, "The Host header is missing or invalid.")
	}
	o := origin{"http", strings.ToLower(r.Host)}
	if r.TLS != nil {
		o.scheme = "https"
	}
	return o, nil
}

// fromLoopback reports whether a request comes from the node itself and uses a loopback host name.
// It checks the connection too, because any client can forge a Host header.
func fromLoopback(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !remote.Addr().Unmap().IsLoopback() {
		return false
	}
	return isLoopback(origin{host: r.Host}.name())
}

func isLoopback(name string) bool {
	if name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true
	}
	addr, err := netip.ParseAddr(name)
	return err == nil && addr.IsLoopback()
}

// remoteAddr returns the client's IP address, or the zero Addr if it is unknown.
func remoteAddr(r *http.Request) netip.Addr {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return remote.Addr().Unmap().WithZone("")
}
