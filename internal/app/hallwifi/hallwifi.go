// Package hallwifi leads guests in a hall from the public server's watch page to the venue's board,
// so that their video does not cross the venue's Internet line.
//
// A page says only whether there is such a board. Its private address is in the reply to a POST,
// which caches do not store, and only for callers who share the board's public address.
package hallwifi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"shoal/internal/api"
	"shoal/internal/network/nodes"
)

// Board is a reachable node at a venue.
type Board struct {
	// Addresses holds the source of its connection and the addresses that it announces, as IP:port.
	Addresses []string
	HTTP      []netip.AddrPort // where it serves pages, the best first
}

// origin returns the board's URL on its own network, or "" if it has none.
func (b Board) origin() string {
	for _, address := range b.HTTP {
		if address.Addr().IsPrivate() {
			return "http://" + strings.TrimSuffix(address.String(), ":80")
		}
	}
	return ""
}

// sharesLine reports whether a guest has the board's public IPv4 address or IPv6 subnet.
func (b Board) sharesLine(guest netip.Addr) bool {
	if !nodes.IsPublic(guest) {
		return false
	}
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
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for _, hop := range hops[1:] {
		proxy, _ := netip.ParseAddr(strings.TrimSpace(hop))
		if proxy.Unmap() == guest {
			return netip.Addr{}
		}
	}
	return guest
}

// Finder lists the boards for which this node is the public server. It runs for each watch page.
type Finder func() []Board

// find returns the origin of the board beside the caller, if any, and whether any board has an origin.
func (f Finder) find(r *http.Request) (origin string, exists bool) {
	for _, board := range f() {
		if board.origin() == "" {
			continue
		}
		if board.sharesLine(guestAddress(r)) {
			return board.origin(), true
		}
		exists = true
	}
	return "", exists
}

// Offer returns "near" for a caller beside a board, "far" for any other, and "" if there is no board.
func (f Finder) Offer(r *http.Request) string {
	origin, exists := f.find(r)
	switch {
	case origin != "":
		return "near"
	case exists:
		return "far"
	}
	return ""
}

type hallReply struct {
	Origin string `json:"origin" doc:"Empty unless the caller has the board's public IPv4 address or IPv6 /64."`
}

// Operations implements api.Routes.
func (f Finder) Operations() []api.Operation {
	op := api.Operation{
		ID:       "findHallWifi",
		Method:   "POST",
		Path:     "/hall-wifi",
		Summary:  "Get the local URL of the venue's board on the caller's network.",
		SkipAuth: true,
	}
	return []api.Operation{api.Handle(op, func(c *api.Call, _, _ *api.None) (hallReply, error) {
		origin, _ := f.find(c.Request)
		return hallReply{Origin: origin}, nil
	})}
}
