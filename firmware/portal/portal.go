// Package portal makes the board's Wi-Fi access point a captive portal.
//
// The DNS server in shoal-helper, the appliance's root process, resolves every external host name
// to RedirectAddress, and the node redirects every HTTP request for that address to its own pages.
// This catches the connectivity probe of every operating system. No list of probe hosts is needed,
// which matters because vendors change those hosts.
package portal

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

const (
	// BoardAddress is the board's address on its access point, in a /24 network.
	BoardAddress = "10.42.0.1"
	// RedirectAddress also reaches the board, because the board is its clients' router. It is a
	// documentation address (RFC 5737). A private address would not work: if the probe's host
	// resolves to a private address, some Android devices report "no Internet" without sending the
	// probe.
	RedirectAddress = "203.0.113.1"
)

// apClientSubnet is the subnet of the access point's clients.
var apClientSubnet = netip.MustParsePrefix(BoardAddress + "/24")

// Redirect returns a handler that intercepts plain HTTP requests from the access point's clients to
// other sites. It redirects them to a path on the board, which the page function chooses. All other
// requests go to the next handler, including requests for the host of publicURL, which may be
// empty.
func Redirect(publicURL string, page func(*http.Request) string, next http.Handler) http.Handler {
	var publicHost string
	if u, err := url.Parse(publicURL); err == nil {
		publicHost = u.Hostname()
	}
	redirectIP := net.ParseIP(RedirectAddress)
	shouldIntercept := func(r *http.Request) bool {
		local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
		if !ok || !local.IP.Equal(redirectIP) || r.TLS != nil {
			return false
		}
		client, err := netip.ParseAddrPort(r.RemoteAddr)
		isFromAccessPoint := err == nil && apClientSubnet.Contains(client.Addr().Unmap())
		requestedHost := (&url.URL{Host: r.Host}).Hostname()
		isForPublicHost := publicHost != "" && strings.EqualFold(requestedHost, publicHost)
		return isFromAccessPoint && !isForPublicHost
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !shouldIntercept(r) {
			next.ServeHTTP(w, r)
			return
		}
		// The client must not cache this redirect for the real site. The target is an IP address,
		// because a portal's browser may not resolve .local names.
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Connection", "close")
		http.Redirect(w, r, "http://"+BoardAddress+page(r), http.StatusFound)
	})
}
