// Package portal makes the board's access point a captive portal.
//
// The helper's DNS server resolves every foreign name to RedirectAddress, and the node redirects
// every HTTP request for that address to its own pages. This catches each system's connectivity
// probe without a list of hosts, which vendors change.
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
	// RedirectAddress also reaches the board, which is its clients' router. It is reserved for
	// documentation (RFC 5737) instead of private, because some Android devices report "no Internet"
	// without sending the probe if its host has a private address.
	RedirectAddress = "203.0.113.1"
)

var clients = netip.MustParsePrefix(BoardAddress + "/24")

// Redirect sends the access point's clients that request another site over HTTP to the board's page
// whose path is returned by page. All other requests go to next, including those for the host of
// publicURL, which may be empty.
func Redirect(publicURL string, page func(*http.Request) string, next http.Handler) http.Handler {
	var publicHost string
	if u, err := url.Parse(publicURL); err == nil {
		publicHost = u.Hostname()
	}
	redirectIP := net.ParseIP(RedirectAddress)
	intercepted := func(r *http.Request) bool {
		local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
		if !ok || !local.IP.Equal(redirectIP) || r.TLS != nil {
			return false
		}
		client, err := netip.ParseAddrPort(r.RemoteAddr)
		return err == nil && clients.Contains(client.Addr().Unmap()) &&
			(publicHost == "" || !strings.EqualFold((&url.URL{Host: r.Host}).Hostname(), publicHost))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !intercepted(r) {
			next.ServeHTTP(w, r)
			return
		}
		// The client must not remember this for the real site. The target is an address, because a
		// portal's browser may not resolve .local names.
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Connection", "close")
		http.Redirect(w, r, "http://"+BoardAddress+page(r), http.StatusFound)
	})
}
