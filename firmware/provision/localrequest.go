package provision

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// localDomains lists domain suffixes that cannot be registered publicly. A malicious website
// therefore cannot point such a name at the board.
var localDomains = []string{".local", ".lan", ".home", ".home.arpa", ".internal", ".localdomain"}

// proxyHeaders are prefixes of the headers that proxies and tunnels add.
var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-", "X-Real-Ip", "Cf-Connecting-Ip", "True-Client-Ip"}

// IsLocalRequest reports whether r came directly from the local network and was not triggered by
// another website, either as a cross-origin request or through DNS rebinding. The ownAddrs
// parameter lists the board's addresses, as returned by net.InterfaceAddrs.
func IsLocalRequest(r *http.Request, ownAddrs []net.Addr) bool {
	for name := range r.Header {
		if slices.ContainsFunc(proxyHeaders, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return false
		}
	}
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	if !isLocalAddress(client.Addr(), ownAddrs) || new(http.CrossOriginProtection).Check(r) != nil {
		return false
	}
	host := strings.TrimSuffix(strings.ToLower((&url.URL{Host: r.Host}).Hostname()), ".")
	if a, err := netip.ParseAddr(host); err == nil {
		return isLocalAddress(a, ownAddrs)
	}
	isBareName := !strings.Contains(host, ".") // such as "shoal", which cannot be registered publicly
	return isBareName || slices.ContainsFunc(localDomains, func(d string) bool { return strings.HasSuffix(host, d) })
}

// isLocalAddress reports whether an address is private, link-local, loopback or in one of the
// board's own IPv6 subnets. The subnets count because, in a home network with IPv6, a browser
// reaches shoal.local from a global address.
func isLocalAddress(a netip.Addr, ownAddrs []net.Addr) bool {
	a = a.Unmap().WithZone("")
	if a.IsPrivate() || a.IsLinkLocalUnicast() || a.IsLoopback() {
		return true
	}
	return a.Is6() && slices.ContainsFunc(ownAddrs, func(o net.Addr) bool {
		p, err := netip.ParsePrefix(o.String())
		return err == nil && netip.PrefixFrom(p.Addr(), 64).Contains(a)
	})
}
