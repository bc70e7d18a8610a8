package swarm

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
)

// Location is a peer's network location, used to find nearby peers. It holds hashes instead of
// readable addresses. The zero value means unknown.
type Location struct {
	Link   uint64 // hash of the subnet: an IPv6 /64, a private IPv4 /24 or a public IPv4 address
	Host   uint64 // hash of the address; peers with the same public address share a router
	Region uint64 // hash of a short prefix that approximates the ISP
	Local  bool   // the peer is on one of the node's networks
}

// LocationOf returns the network location of an IP address. It returns the zero Location for the
// zero Addr and for loopback addresses, which indicate a proxy.
func LocationOf(a netip.Addr) Location { return locate(a, false) }

// LocalLocationOf is like LocationOf, for an address that is known to be on the node's own network.
func LocalLocationOf(a netip.Addr) Location { return locate(a, true) }

func locate(a netip.Addr, isLocal bool) Location {
	a = a.Unmap().WithZone("")
	if !a.IsValid() || a.IsLoopback() {
		return Location{}
	}
	p := Location{Host: hashPrefix(a, a.BitLen()), Local: isLocal || a.IsPrivate() || a.IsLinkLocalUnicast()}
	switch {
	case a.Is6():
		p.Link, p.Region = hashPrefix(a, 64), hashPrefix(a, 32)
		if !p.Local {
			// An IPv6 host has many addresses, so identify it by its /64 network instead.
			p.Host = p.Link
		}
	case p.Local: // IPv4
		p.Link, p.Region = hashPrefix(a, 24), 1 // all private IPv4 addresses share one region
	default: // public IPv4
		p.Link, p.Region = p.Host, hashPrefix(a, 16)
	}
	return p
}

// hashPrefix hashes the first bits of an address. The result is never 0, because 0 means unknown.
func hashPrefix(a netip.Addr, bits int) uint64 {
	network, _ := a.Prefix(bits) // bits never exceeds a.BitLen()
	sum := sha256.Sum256([]byte("place " + network.String()))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// Proximity tiers of two locations, nearest first.
const (
	sameLink = iota
	sameHost
	sameRegion
	unrelated
	numTiers
)

// proximity returns the nearest tier that two locations share.
func proximity(a, b *Location) int {
	switch {
	case a.Host == 0 || b.Host == 0:
		return unrelated
	case a.Link == b.Link:
		return sameLink
	case a.Host == b.Host:
		return sameHost
	case a.Region == b.Region:
		return sameRegion
	}
	return unrelated
}

// sameNetwork reports whether two peers may learn each other's addresses in local mode. They may if
// they share a public address, or if both are on the node's private networks. Peers with the same
// private address are excluded, because that address may belong to a proxy.
func sameNetwork(a, b *Location) bool {
	if a.Local || b.Local {
		return a.Local && b.Local && a.Host != b.Host
	}
	return proximity(a, b) <= sameHost // sameLink or sameHost
}
