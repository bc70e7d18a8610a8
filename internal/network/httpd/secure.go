package httpd

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// Secure gives pages, and sends who asks for one without TLS by the name of base, such as https://live.example.org, there. Who came by
// an address, by another name or through a proxy, which may speak TLS itself, is left alone; and so are all while ready, which may be nil,
// says that there is no certificate for the name.
func Secure(base string, ready func(name string) bool, pages http.Handler) http.Handler {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "https" {
		return pages
	}
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return pages
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			name = r.Host
		}
		if r.TLS != nil || r.Method != http.MethodGet && r.Method != http.MethodHead || !strings.EqualFold(name, u.Hostname()) || proxied(r.Header) ||
			ready != nil && !ready(u.Hostname()) {
			pages.ServeHTTP(w, r)
			return
		}
		// Not for good: browsers would remember it when the node has no certificate any more.
		http.Redirect(w, r, "https://"+u.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	})
}

// proxied says whether a proxy says so.
func proxied(h http.Header) bool {
	return h.Get("Forwarded") != "" || h.Get("X-Forwarded-For") != "" || h.Get("X-Forwarded-Proto") != ""
}
