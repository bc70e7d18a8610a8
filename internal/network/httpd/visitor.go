package httpd

import (
	"net/http"
	"net/netip"
	"strings"
)

// visitor is the address that a request comes from, in the form of RemoteAddr. A proxy adds to X-Forwarded-For whom it speaks
// for, at the end: it is believed if it is in one of the networks, and so is the proxy before it. What stands further to the
// left, the visitor may have written.
func visitor(r *http.Request, proxies []netip.Prefix) string {
	said := r.Header["X-Forwarded-For"]
	if len(said) == 0 || !within(proxies, r.RemoteAddr) {
		return r.RemoteAddr
	}
	at := r.RemoteAddr
	for rest := strings.Join(said, ","); rest != ""; {
		i := strings.LastIndexByte(rest, ',')
		from, err := netip.ParseAddr(strings.TrimSpace(rest[i+1:]))
		if err != nil {
			break
		}
		if at = netip.AddrPortFrom(from.Unmap().WithZone(""), 0).String(); !within(proxies, at) {
			break
		}
		rest = rest[:max(i, 0)]
	}
	return at
}
