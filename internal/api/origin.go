package api

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"shoal/internal/network/httpd"
)

// Origin is the scheme and host at which a client reaches this instance. Unless it is the
// configured public URL, it comes from the client's Host header and must not be reused for other
// requests.
type Origin struct {
	Scheme string
	Host   string // with the port, where there is one
}

// String returns scheme://host.
func (o Origin) String() string { return o.Scheme + "://" + o.Host }

// Hostname returns the host without its port or IPv6 brackets.
func (o Origin) Hostname() string {
	if host, _, err := net.SplitHostPort(o.Host); err == nil {
		return host
	}
	return strings.Trim(o.Host, "[]")
}

// parsePublicURL parses the configured public URL, which may have only a scheme and a host.
func parsePublicURL(text string) (Origin, error) {
	u, err := url.Parse(text)
	if err != nil {
		return Origin{}, invalidOriginError(text)
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasExtras := u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != ""
	if !isHTTP || !httpd.IsHost(u.Host) || hasExtras {
		return Origin{}, invalidOriginError(text)
	}
	return Origin{u.Scheme, strings.ToLower(u.Host)}, nil
}

func invalidOriginError(text string) error {
	return fmt.Errorf("invalid public URL %q: expected a URL without a path, such as https://live.example.org", text)
}

// Origin returns the public URL's origin. If no public URL is configured, it returns the origin
// that the request used.
func (s *Server) Origin(r *http.Request) (Origin, error) {
	if s.publicOrigin.Host != "" {
		return s.publicOrigin, nil
	}
	if !httpd.IsHost(r.Host) {
		return Origin{}, Errorf(http.StatusBadRequest, "The Host header is missing or invalid.")
	}
	o := Origin{"http", strings.ToLower(r.Host)}
	if r.TLS != nil {
		o.Scheme = "https"
	}
	return o, nil
}

// RemoteAddr returns the client's IP address, or the zero Addr if it is unknown.
func RemoteAddr(r *http.Request) netip.Addr {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return remote.Addr().Unmap().WithZone("")
}
