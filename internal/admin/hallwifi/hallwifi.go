// Package hallwifi leads guests in a hall from the public server's watch page to the venue's board,
// so that their video does not cross the venue's Internet line.
//
// The link has the board's mDNS name, which resolves only in the hall. The server gives nobody the
// board's private address: behind carrier NAT, it cannot tell a guest from another customer.
package hallwifi

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"shoal/internal/network/forwarded"
	"shoal/internal/network/nodes"
)

// Board is a reachable node at a venue.
type Board struct {
	ID string // it answers to ID.local; see package discover
	// Addresses holds the source of its connection and the addresses that it announces, as IP:port.
	Addresses []string
	HTTP      []netip.AddrPort // where it serves pages, the best first
}

// origin returns the board's URL on its own network, or "" if it has none.
func (b Board) origin() string {
	for _, address := range b.HTTP {
		if address.Addr().IsPrivate() {
			return strings.TrimSuffix(fmt.Sprintf("http://%s.local:%d", b.ID, address.Port()), ":80")
		}
	}
	return ""
}

// sharesLine reports whether a guest has the board's public IPv4 address or IPv6 subnet.
func (b Board) sharesLine(guest netip.Addr) bool {
	if !nodes.IsPublic(guest) {
		return false
	}
	// The prefix is the whole address for IPv4 (32 bits), and the /64 subnet for IPv6.
	line := netip.PrefixFrom(guest, min(64, guest.BitLen()))
	return slices.ContainsFunc(b.Addresses, func(text string) bool {
		address, err := netip.ParseAddrPort(text)
		return err == nil && line.Contains(address.Addr().Unmap())
	})
}

// guestAddress returns the caller's address, or the zero value if it may be a proxy's. A board that
// connects through the same proxy would otherwise share its address with the whole Internet.
func guestAddress(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	guest := remote.Addr().Unmap()
	if !nodes.IsProxied(r) {
		return guest
	}
	// Package httpd gives the port 0 to an address that trusted proxies have reported.
	if remote.Port() != 0 {
		return netip.Addr{}
	}
	// Only the last hop is a client. If the address is an earlier hop, it is a proxy that has
	// forwarded the request.
	hops := slices.Collect(forwarded.Hops(r.Header))
	if i := slices.Index(hops, guest); i >= 0 && i < len(hops)-1 {
		return netip.Addr{}
	}
	return guest
}

// Find returns the origin of the board that shares the caller's line, or else that of the first
// board, because a VPN or a second address family hides a guest's line. It is "" without a board.
func Find(r *http.Request, boards []Board) (origin string, near bool) {
	for _, board := range boards {
		if board.origin() != "" && board.sharesLine(guestAddress(r)) {
			return board.origin(), true
		}
		origin = cmp.Or(origin, board.origin())
	}
	return origin, false
}
