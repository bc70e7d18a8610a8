package nodes

import (
	"cmp"
	"encoding/binary"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// scope is the range within which an address is reachable: this machine, a local network or the
// Internet.
type scope uint8

const (
	noScope scope = iota
	loopbackScope
	localScope
	publicScope
)

// sharedSpace is used by carriers and by overlay networks (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

func scopeOf(ip netip.Addr) scope {
	switch ip = ip.Unmap(); {
	case ip.IsLoopback():
		return loopbackScope
	case ip.IsPrivate(), ip.IsLinkLocalUnicast(), sharedSpace.Contains(ip):
		return localScope
	case ip.IsGlobalUnicast():
		return publicScope
	}
	return noScope
}

// IsPublic reports whether an address can belong to a host on the Internet.
func IsPublic(ip netip.Addr) bool { return scopeOf(ip) == publicScope }

var localSuffixes = []string{".local", ".lan", ".home.arpa", ".internal"}

func scopeOfHost(host string) scope {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if ip, err := netip.ParseAddr(host); err == nil {
		return scopeOf(ip)
	}
	hasSuffix := func(s string) bool { return strings.HasSuffix(host, s) }
	switch {
	case host == "localhost" || hasSuffix(".localhost"):
		return loopbackScope
	case !strings.Contains(host, ".") || slices.ContainsFunc(localSuffixes, hasSuffix):
		return localScope
	}
	return publicScope
}

// Viewer describes where on the network the sender of a request is. That determines which node
// addresses the sender can reach, and which addresses may be revealed to it.
type Viewer struct {
	scope         scope
	proxied       bool
	tls           bool
	preferredAddr netip.Addr // addresses that resemble this one are preferred
}

var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}

// IsProxied reports whether a request shows signs of a proxy, trusted or not.
func IsProxied(r *http.Request) bool {
	// Older nginx forwards as HTTP/1.0 and adds no headers unless it is told to.
	return !r.ProtoAtLeast(1, 1) || slices.ContainsFunc(proxyHeaders, func(h string) bool { return r.Header.Get(h) != "" })
}

// ViewerOf classifies a request. A viewer is local only if both its address and the requested host
// are local, because port forwarding can give an Internet viewer a private source address.
func ViewerOf(r *http.Request) Viewer {
	host := (&url.URL{Host: r.Host}).Hostname()
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	from := remote.Addr().Unmap()
	v := Viewer{scope: scopeOfHost(host), tls: r.TLS != nil, preferredAddr: from}
	if ip, err := netip.ParseAddr(host); err == nil {
		v.preferredAddr = ip.Unmap()
	}
	v.proxied = IsProxied(r)
	switch source := scopeOf(from); {
	case v.proxied, source == noScope:
		v.scope = publicScope
	case source == publicScope && !SenderInHall(r, from):
		// A public source address is from the Internet, unless it belongs to the venue's own
		// network (the "hall"), as it can with IPv6.
		v.scope = publicScope
	case source == loopbackScope && v.scope == localScope:
		v.scope = loopbackScope // a proxy on this machine could be forwarding for any client
	}
	return v
}

// InSameScope reports whether the viewer and the server at origin are both on the Internet or both
// on a private network.
func (v Viewer) InSameScope(origin string) bool {
	u, err := url.Parse(origin)
	return err == nil && (v.scope == publicScope) == (scopeOfHost(u.Hostname()) == publicScope)
}

// URL returns the origin at which the viewer can try to reach a node, or "" if there is none.
//
// A configured URL is preferred. Otherwise the URL is made of an IPv4 address in the viewer's own
// scope, because a Content-Security-Policy cannot name an IPv6 address. Such a URL is plain HTTP,
// so it is not offered over TLS or through a proxy, which may terminate TLS.
func (v Viewer) URL(route *Route) string {
	if u, err := url.Parse(route.URL); err == nil && u.Host != "" {
		// A page that was loaded over TLS cannot use plain HTTP, and a viewer on the Internet
		// cannot reach a local host.
		isMixedContent := v.tls && u.Scheme != "https"
		isOutOfReach := v.scope == publicScope && scopeOfHost(u.Hostname()) != publicScope
		if isMixedContent || isOutOfReach {
			return ""
		}
		return u.Scheme + "://" + u.Host
	}
	if v.tls || v.proxied {
		return ""
	}
	usable := slices.DeleteFunc(slices.Clone(route.HTTP), func(a netip.AddrPort) bool { return scopeOf(a.Addr()) != v.scope })
	if len(usable) == 0 {
		return ""
	}
	best := slices.MinFunc(usable, func(a, b netip.AddrPort) int { return cmp.Compare(v.distance(a.Addr()), v.distance(b.Addr())) })
	return "http://" + strings.TrimSuffix(best.String(), ":80")
}

// distance ranks IPv4 addresses. The result is smaller for an address that shares a longer prefix
// with v.preferredAddr.
func (v Viewer) distance(ip netip.Addr) uint32 {
	if !v.preferredAddr.Is4() {
		return 0
	}
	return binary.BigEndian.Uint32(ip.AsSlice()) ^ binary.BigEndian.Uint32(v.preferredAddr.AsSlice())
}

// httpAddresses returns the IPv4 addresses on which a node serves HTTP.
func httpAddresses(m *Member, s *SoftState) (all []netip.AddrPort) {
	switch {
	case s.HTTPPort == 0:
		return nil
	case s.HTTPAddr.Is4():
		return []netip.AddrPort{netip.AddrPortFrom(s.HTTPAddr, s.HTTPPort)}
	case s.HTTPAddr.IsValid(): // HTTP is bound to an IPv6 address
		return nil
	}
	for _, text := range m.Addresses {
		if a, err := netip.ParseAddrPort(text); err == nil && a.Addr().Is4() {
			all = append(all, netip.AddrPortFrom(a.Addr(), s.HTTPPort))
		}
	}
	return all
}

// URLsFor returns every node URL that the player on the requested page might need. It includes
// offline nodes, which may come back while the page is open. With only one node, the player has no
// other node to switch to, so the result is empty.
func (b *Board) URLsFor(r *http.Request) (urls []string) {
	routes, viewer := b.Routes(), ViewerOf(r)
	for _, route := range routes {
		if url := viewer.URL(&route); url != "" && len(routes) > 1 {
			urls = append(urls, url)
		}
	}
	return urls
}
