package restream

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"shoal/internal/network/fetch"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
)

const lookupTimeout = 3 * time.Second

// isLocal reports whether the target is on this node's own network, where a public server could not
// reach it.
func (t Target) isLocal(ctx context.Context) bool {
	u, err := url.Parse(t.URL)
	if err != nil {
		return false
	}
	// Only a target that an administrator has entered may have a private address.
	if !t.Admin {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	if err != nil {
		// A local machine may have no address while it is off, so judge by its name.
		return listen.IsLocalName(u.Hostname())
	}
	return slices.ContainsFunc(addrs, func(ip netip.Addr) bool {
		ip = ip.Unmap()
		if ip.Is6() {
			return fetch.CheckHost(ip.String()) != nil // also covers the LAN's global addresses
		}
		return !nodes.IsPublic(ip)
	})
}
