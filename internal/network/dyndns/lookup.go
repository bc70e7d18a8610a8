package dyndns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"shoal/internal/network/fetch"
)

const (
	lookupTimeout = 5 * time.Second
	// maxNameServers bounds the wait in a network that blocks queries to them.
	maxNameServers = 2
)

// ErrMismatch means that a name does not have the address that was sent to its DNS service. Some
// services report a failed update with status 200, each in its own words.
var ErrMismatch = errors.New("the DNS service has not applied the update")

// errNoAnswer means that a name could not be looked up, which says nothing about the update.
var errNoAnswer = errors.New("no name server has answered")

// resolver is the part of net.Resolver that this package uses.
type resolver interface {
	LookupCNAME(ctx context.Context, host string) (string, error)
	LookupNS(ctx context.Context, name string) ([]*net.NS, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupTXT(ctx context.Context, name string) ([]string, error)
}

// resolverAt returns a resolver that asks only the given public name server.
func resolverAt(server string) resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		const allowPrivate = false
		return fetch.Dialer(allowPrivate).DialContext(ctx, network+"4", net.JoinHostPort(server, "53"))
	}}
}

// checkName returns nil if host has the address addr, and otherwise ErrMismatch or errNoAnswer.
func (c *Client) checkName(ctx context.Context, host string, addr netip.Addr) error {
	found, err := c.lookUp(ctx, host+".")
	switch {
	case err != nil:
		return err
	case slices.Contains(found, addr):
		return nil
	case len(found) == 0:
		return fmt.Errorf("%w: %s has no address", ErrMismatch, host)
	case found[0].IsPrivate():
		// The local router has answered with its own entry for the board, which hides the public one.
		return errNoAnswer
	}
	return fmt.Errorf("%w: %s points to %s instead of %s", ErrMismatch, host, found[0], addr)
}

// lookUp returns a name's IPv4 addresses. It prefers the name's own servers, because the network's
// resolver keeps an old address until it expires.
func (c *Client) lookUp(ctx context.Context, name string) ([]netip.Addr, error) {
	target, servers := c.findNameServers(ctx, name)
	for _, server := range servers[:min(len(servers), maxNameServers)] {
		if found, err := addressesAt(ctx, c.resolverAt(server.Host), target); err == nil {
			return found, nil
		}
	}
	return addressesAt(ctx, c.resolver, name)
}

// findNameServers follows a name's aliases, and returns the result and the servers of its zone.
func (c *Client) findNameServers(ctx context.Context, name string) (string, []*net.NS) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if target, err := c.resolver.LookupCNAME(ctx, name); err == nil && target != "" {
		name = target
	}
	// Try the name and then each parent domain. Stop before the top-level domain, whose servers
	// would only refer to other servers.
	for zone := name; strings.Count(zone, ".") > 1; _, zone, _ = strings.Cut(zone, ".") {
		if servers, _ := c.resolver.LookupNS(ctx, zone); len(servers) > 0 {
			return name, servers
		}
	}
	return name, nil
}

// addressesAt returns no addresses and no error for a name that does not exist.
func addressesAt(ctx context.Context, r resolver, name string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := r.LookupNetIP(ctx, "ip4", name)
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, errNoAnswer
	}
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, nil
}
