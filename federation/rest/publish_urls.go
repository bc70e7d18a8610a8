package rest

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
)

// floatingIP returns the cluster's floating IP, an address that moves to a working node. The
// boolean is false while no node holds the address.
func (c *call) floatingIP() (netip.Addr, bool) {
	if c.api.FloatingIP == nil {
		return netip.Addr{}, false
	}
	addr := c.api.FloatingIP()
	return addr, addr.IsValid()
}

// preferredFloatingIP returns the floating IP, and reports whether it should replace the request's
// host in URLs for other devices. It never replaces a configured public URL. A DNS name or a public
// address is not replaced with a private one, because clients that use it may be outside the local
// network.
func (c *call) preferredFloatingIP() (netip.Addr, bool) {
	addr, ok := c.floatingIP()
	if !ok || c.api.PublicURL != "" {
		return addr, false
	}
	name := c.Origin.Hostname()
	// The floating IP replaces an IP address, unless that would swap a public address for a private one.
	if host, err := netip.ParseAddr(name); err == nil {
		hostIsPublic := host.IsGlobalUnicast() && !host.IsPrivate()
		swapsPublicForPrivate := hostIsPublic && addr.IsPrivate()
		return addr, !swapsPublicForPrivate
	}
	// It replaces a name only if that name works on the local network alone.
	return addr, isLoopback(name) || strings.HasSuffix(name, ".local") || !strings.Contains(name, ".")
}

// shareOrigin returns the origin for links that other devices open.
func (c *call) shareOrigin() api.Origin {
	addr, ok := c.preferredFloatingIP()
	if !ok {
		return c.Origin
	}
	// Keep the origin's port. If it has none, JoinHostPort leaves a trailing colon, which is removed.
	_, port, _ := net.SplitHostPort(c.Origin.Host)
	return api.Origin{Scheme: c.Origin.Scheme, Host: strings.TrimSuffix(net.JoinHostPort(addr.String(), port), ":")}
}

// encoderOrigin returns the origin at which an encoder on the caller's network reaches this node.
// If the request came directly over the local network, that is the origin that the request used.
// Otherwise it is c.Origin, the site's origin. The local origin is preferred because a configured
// public URL may lead to a node on the Internet, and a venue's stream would travel there and back.
func (c *call) encoderOrigin() api.Origin {
	r := c.Request
	local := api.Origin{Scheme: "http", Host: strings.ToLower(r.Host)}
	if r.TLS != nil {
		local.Scheme = "https"
	}
	name := local.Hostname()
	_, parseErr := netip.ParseAddr(name)
	_, isHall := c.usesCertifiedName() // the "hall" name resolves to the node's private address
	isDomain := parseErr != nil && !listen.IsLocalName(name)
	isSiteHost := name == c.Origin.Hostname()
	isPublicName := isDomain && !isHall
	isProxied := r.Header.Get("X-Forwarded-For") != ""
	// The request's host is of no use to a local encoder if it is malformed, is a public name,
	// works only on this machine, or belongs to a proxy. If it is c.Origin's host, c.Origin is kept.
	if !httpd.IsHost(r.Host) || isSiteHost || isPublicName || isLoopback(name) || isProxied {
		return c.Origin
	}
	return local
}

// withFloatingIP adds the floating IP's RTMP URL to a list. The URL is placed first if
// preferredFloatingIP reports true, and second otherwise.
func (c *call) withFloatingIP(urls []string) []string {
	addr, ok := c.floatingIP()
	if !ok {
		return urls
	}
	index := min(1, len(urls))
	if _, preferred := c.preferredFloatingIP(); preferred {
		index = 0
	}
	return slices.Insert(urls, index, "rtmp://"+net.JoinHostPort(addr.String(), strconv.Itoa(c.api.RTMPPort))+"/live")
}

// reachableRTMP returns those RTMP URLs of a node that the client can reach. A loopback URL names
// the client's own machine, so it is listed only if the client also connected over loopback.
func (c *call) reachableRTMP(server NodeAddresses) (urls []string) {
	for _, text := range server.RTMP {
		if u, err := url.Parse(text); err == nil && (!isLoopback(u.Hostname()) || isLoopback(c.Origin.Hostname())) {
			urls = append(urls, text+"/live")
		}
	}
	return urls
}

// backupServers lists the other nodes that are online and accept encoders.
func (c *call) backupServers() []shape.BackupServer {
	all := []shape.BackupServer{}
	if c.api.Ways != nil {
		for _, server := range c.api.Ways() {
			if urls := c.reachableRTMP(server); !server.Self && len(urls) > 0 {
				all = append(all, shape.BackupServer{Name: server.Name, RTMPURLs: urls})
			}
		}
	}
	return all
}

// NodeAddresses holds the addresses at which encoders and viewers reach a media node. A draining
// node, which is about to leave service, has no NodeAddresses.
type NodeAddresses struct {
	Node string   // node ID
	Name string   // display name
	Self bool     // true for this node
	Site string   // name of the node's local network, or ""
	URL  string   // URL for viewers, or ""
	RTMP []string // rtmp://host:port, in order of preference
}

// maxPublishURLs limits the RTMP URLs shown for the whole cluster.
const maxPublishURLs = 64

// publishURLs returns the RTMP URLs for encoders, starting with this node's URLs. A draining node
// is omitted unless no other node is available.
func (c *call) publishURLs() []string {
	var servers []NodeAddresses // the cluster's media nodes, which Ways lists
	if c.api.Ways != nil {
		servers = c.api.Ways()
	}
	var ownURLs, otherURLs []string
	// A standalone node has an empty list. In a cluster, this node is missing from it while draining.
	listSelf := len(servers) == 0
	for _, server := range servers {
		listSelf = listSelf || server.Self
		if server.Self {
			ownURLs = c.reachableRTMP(server)
		} else {
			otherURLs = append(otherURLs, c.reachableRTMP(server)...)
		}
	}
	var all []string
	if listSelf || len(otherURLs) == 0 {
		// Both lists are for this node. rtmpURLs starts with the host that the caller has used.
		all = append(c.rtmpURLs(), ownURLs...)
	}
	all = c.withFloatingIP(append(all, otherURLs...))
	var unique []string
	for _, u := range all {
		if !slices.Contains(unique, u) && len(unique) < maxPublishURLs {
			unique = append(unique, u)
		}
	}
	return unique
}
