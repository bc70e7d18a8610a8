package httpd

import (
	"net"
	"net/http"
	"net/netip"

	"shoal/internal/network/forwarded"
)

// clientAddr returns the client's address in the form of RemoteAddr. Each proxy appends its peer to
// X-Forwarded-For, so clientAddr walks the list from the right for as long as the addresses are
// trusted proxies. Entries further left may be forged.
func clientAddr(r *http.Request, proxies []netip.Prefix) string {
	addr := r.RemoteAddr
	for hop := range forwarded.Hops(r.Header) {
		if !hop.IsValid() || !containsAddr(proxies, addr) {
			break
		}
		addr = netip.AddrPortFrom(hop, 0).String()
	}
	return addr
}

// client is clientAddr for the fast path.
func (r *plainRequest) client(peer *net.TCPAddr, proxies []netip.Prefix) netip.Addr {
	if r.forwardedFor == "" {
		return peer.AddrPort().Addr()
	}
	request := http.Request{RemoteAddr: peer.String(), Header: http.Header{"X-Forwarded-For": {r.forwardedFor}}}
	client, _ := netip.ParseAddrPort(clientAddr(&request, proxies))
	return client.Addr()
}
