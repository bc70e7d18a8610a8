package rest

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"shoal/internal/api"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
)

// This file chooses the origin (scheme, host and port) for links that other devices open. The
// origin that works in the caller's browser may not work on a viewer's phone. For example,
// "https://shoal.local" needs a local name lookup and a private certificate authority, so viewers
// get an origin such as "http://192.168.1.10:8080" instead.
//
// "Guests" are viewers with their own devices, and the "hall" is the venue's local network. The
// "floating IP" is a local address that moves to whichever node of the cluster is working.

// Listeners describes a node's web servers.
type Listeners struct {
	HTTP  netip.AddrPort
	HTTPS netip.AddrPort // zero if HTTPS is off
	// LocalCA is true if the HTTPS certificate comes from the cluster's own certificate authority.
	// Browsers warn about such a certificate unless their users have installed the authority.
	LocalCA bool
}

// UseListeners sets the addresses of the node's web servers. The API derives two origins from them:
// an origin that viewers' phones can open, and an HTTPS origin for pages that use the camera. It
// must be called before the first request, and again when a listener opens.
func (a *API) UseListeners(l Listeners) { a.listeners.Store(&l) }

func (a *API) currentListeners() Listeners {
	if l := a.listeners.Load(); l != nil {
		return *l
	}
	return Listeners{}
}

// certifiedNames holds the host names for which the node has a publicly trusted certificate.
type certifiedNames struct {
	get           func() (public, hall string) // see UseCertifiedNames
	localFallback bool
}

// UseCertifiedNames sets a function that returns the node's two names with a publicly trusted
// certificate. The public name leads to the node from the Internet. The hall name resolves to its
// private address on the venue's network (the "hall"). Either may be "". localFallback means that
// requests to a private address get a certificate from the cluster's own authority, even without
// Listeners.LocalCA. UseCertifiedNames must be called before the first request.
func (a *API) UseCertifiedNames(names func() (public, hall string), localFallback bool) {
	a.certified = certifiedNames{get: names, localFallback: localFallback}
}

// usesCertifiedName reports which of the certified names, if any, is the request's host.
func (c *call) usesCertifiedName() (public, hall bool) {
	host := strings.ToLower(api.Origin{Host: c.Request.Host}.Hostname())
	if c.api.certified.get == nil || host == "" {
		return false, false
	}
	publicName, hallName := c.api.certified.get()
	if tls := c.Request.TLS; tls != nil && tls.ServerName != "" {
		host = strings.ToLower(tls.ServerName) // a client on the Internet can send any Host header
	}
	return host == publicName, host == hallName
}

// guestOrigin returns the origin for the links and QR codes that viewers ("guests") open on their
// own devices. Their phones do not trust a private certificate authority and may not resolve a
// local host name, so an origin that depends on either is replaced with plain HTTP and an IP
// address.
func (c *call) guestOrigin() api.Origin {
	isPublic, isHall := c.usesCertifiedName()
	// A caller who uses the public name may be on the Internet, even if the router has replaced its
	// source address with a private one. A local address would be of no use there.
	if isPublic {
		return c.Origin
	}
	// c.Origin is the site's origin. shareOrigin is the same, with the floating IP as its host where
	// that applies. encoderOrigin is the local address in the request, or c.Origin if there is none.
	origin, listeners := c.shareOrigin(), c.api.currentListeners()
	if origin == c.Origin {
		// No floating IP applies. Prefer the local address that the caller used, because the public
		// URL may lead to a server outside the venue.
		origin = c.encoderOrigin()
	}
	untrusted := hasUntrustedCertificate(origin, listeners, isHall)
	failsForGuests := untrusted || (origin.Scheme == "http" && hasLocalHostName(origin))
	isProxied := c.Request.Header.Get("X-Forwarded-For") != ""
	// Keep the origin if it works for guests, or if there is no plain HTTP listener to offer
	// instead. Also keep it behind a proxy, where the caller's connection says nothing about the
	// node's own address.
	if !failsForGuests || !listeners.HTTP.IsValid() || isProxied {
		return origin
	}
	// Replace a host name with an IP address, which phones need not resolve.
	name := origin.Hostname()
	if needsLookup(name) {
		ip := c.addressForGuests()
		if !ip.IsValid() {
			return origin
		}
		name = ip.String()
	}
	// An HTTP origin keeps its port, which may be forwarded to the listener. An untrusted origin has
	// the HTTPS port, so it needs that of the HTTP listener instead.
	port := portOf(origin)
	if untrusted {
		port = listeners.HTTP.Port()
	}
	return newOrigin("http", name, port)
}

// hasUntrustedCertificate reports whether phones would reject the origin's certificate. They do if it
// comes from the cluster's own authority, or if the host is a local name or a private IP address, for
// which no public certificate exists. The hall name is treated as untrusted too, because it may fail
// without the Internet.
func hasUntrustedCertificate(origin api.Origin, listeners Listeners, isHallName bool) bool {
	// The node can judge the certificate only on its own HTTPS port, because any other port belongs
	// to a proxy.
	if origin.Scheme != "https" || portOf(origin) != listeners.HTTPS.Port() {
		return false
	}
	ip, _ := netip.ParseAddr(origin.Hostname())
	return listeners.LocalCA || isHallName || hasLocalHostName(origin) || ip.IsPrivate()
}

// hasLocalHostName reports whether the origin's host is a name such as "shoal.local".
func hasLocalHostName(origin api.Origin) bool {
	return needsLookup(origin.Hostname()) && listen.IsLocalName(origin.Hostname())
}

// needsLookup reports whether a host is neither an IP address nor a name of the loopback interface.
func needsLookup(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return !ip.IsValid() && !isLoopback(host)
}

// addressForGuests returns the IP address at which the caller's network reaches the node. It
// returns the zero Addr if the caller is not on a local network.
func (c *call) addressForGuests() netip.Addr {
	var connectedTo netip.Addr
	if a, ok := c.Context().Value(http.LocalAddrContextKey).(interface{ AddrPort() netip.AddrPort }); ok {
		connectedTo = a.AddrPort().Addr().Unmap().WithZone("")
	}
	remote := api.RemoteAddr(c.Request)
	if !nodes.SenderInHall(c.Request, remote) {
		return netip.Addr{}
	}
	if floating, ok := c.floatingIP(); ok {
		return floating
	}
	// A server that listens on one address is reachable only there.
	if bound := c.api.currentListeners().HTTP.Addr().Unmap(); !bound.IsUnspecified() {
		if bound.IsLoopback() {
			return netip.Addr{}
		}
		return bound
	}
	// Prefer the address to which the caller connected, if it is an IPv4 address that other devices
	// can use, or if the node has no list of its addresses. Otherwise use the first address in that
	// list.
	worksForOthers := connectedTo.Is4() && !connectedTo.IsLoopback()
	if worksForOthers || c.api.Hosts == nil {
		return connectedTo
	}
	var first netip.Addr
	if hosts := c.api.Hosts(); len(hosts) > 0 {
		first, _ = netip.ParseAddr(hosts[0])
	}
	return first
}

// usesLoopbackListener reports whether the request names a port that other devices cannot reach.
func (c *call) usesLoopbackListener() bool {
	port := portOf(api.Origin{Scheme: c.Origin.Scheme, Host: c.Request.Host})
	isLoopbackOnly := func(l netip.AddrPort) bool { return l.Addr().IsLoopback() && l.Port() == port }
	return isLoopbackOnly(c.api.currentListeners().HTTP) || isLoopbackOnly(c.api.currentListeners().HTTPS)
}

// secureOrigin returns the origin at which the caller can open the pages over HTTPS, or "".
func (c *call) secureOrigin() string {
	host := api.Origin{Host: c.Request.Host}.Hostname()
	if isPublic, _ := c.usesCertifiedName(); isPublic {
		return "https://" + host
	}
	ip, _ := netip.ParseAddr(host)
	// With a certificate from the cluster's own authority, HTTPS works for the requested host. The
	// node uses that authority either always (LocalCA), or as a fallback for local addresses.
	usesFallback := c.api.certified.localFallback && (ip.IsPrivate() || strings.HasSuffix(host, ".local"))
	if l := c.api.currentListeners(); (l.LocalCA || usesFallback) && l.HTTPS.IsValid() {
		return newOrigin("https", host, l.HTTPS.Port()).String()
	}
	if c.Origin.Scheme == "https" {
		return c.Origin.String()
	}
	return ""
}

var defaultPorts = map[string]uint16{"http": 80, "https": 443}

// portOf returns an origin's port, or the default port of its scheme.
func portOf(o api.Origin) uint16 {
	if port, err := strconv.ParseUint((&url.URL{Host: o.Host}).Port(), 10, 16); err == nil {
		return uint16(port)
	}
	return defaultPorts[o.Scheme]
}

// newOrigin builds an origin, omitting the scheme's default port.
func newOrigin(scheme, host string, port uint16) api.Origin {
	hostPort := net.JoinHostPort(host, strconv.Itoa(int(port)))
	return api.Origin{Scheme: scheme, Host: strings.TrimSuffix(hostPort, ":"+strconv.Itoa(int(defaultPorts[scheme])))}
}
