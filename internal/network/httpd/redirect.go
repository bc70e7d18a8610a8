package httpd

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// RedirectToHTTPS returns a handler that redirects plain HTTP GET and HEAD requests to HTTPS if
// they are for the host of the base URL, such as https://live.example.org. It passes all other
// requests to next. Requests from a proxy are never redirected, because the proxy may terminate
// TLS. If hasCertificate is not nil, the handler redirects only while the host has a certificate.
// Nothing is redirected unless base is an HTTPS URL with a host name rather than an IP address.
func RedirectToHTTPS(base string, hasCertificate func(name string) bool, next http.Handler) http.Handler {
	u, err := url.Parse(base)
	if err != nil {
		return next
	}
	if u.Scheme != "https" {
		return next
	}
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			name = r.Host
		}
		isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
		qualifies := r.TLS == nil && isRead && strings.EqualFold(name, u.Hostname()) && !isProxied(r.Header)
		if !qualifies || hasCertificate != nil && !hasCertificate(u.Hostname()) {
			next.ServeHTTP(w, r)
			return
		}
		// The redirect is temporary, because browsers would remember a permanent one even after the
		// certificate is gone.
		http.Redirect(w, r, "https://"+u.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	})
}

// isProxied reports whether h has a forwarding header.
func isProxied(h http.Header) bool {
	return h.Get("Forwarded") != "" || h.Get("X-Forwarded-For") != "" || h.Get("X-Forwarded-Proto") != ""
}
