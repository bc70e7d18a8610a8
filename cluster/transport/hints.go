package transport

import (
	"slices"

	"shoal/internal/network/listen"
)

// maxHints limits the number of addresses from Suggest. At most maxAddrs addresses are dialed, and
// the limit leaves room for the peer's recorded addresses.
const maxHints = maxAddrs / 2

// Suggest sets address hints for an unreachable peer. Hints are unauthenticated addresses, for
// example from mDNS, at which the peer might be reachable. They are dialed before the peer's
// recorded addresses, but do not get the higher limits of a member's address.
func (t *Transport) Suggest(node string, addresses []string) {
	p := t.peer(node)
	if p == nil {
		return
	}
	p.mu.Lock()
	hints := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return slices.Contains(p.addresses, a) })
	p.hints = hints[:min(len(hints), maxHints)]
	p.mu.Unlock()
	if len(hints) > 0 {
		p.wakeDialers()
	}
}

// guestKey marks the context of a guest connection. A guest connects from an address that does not
// belong to a member, and has lower stream and flow control limits.
type guestKey struct{}

// guestLinks returns p's guest connections whose address has since been recorded as a member's
// address. Such a connection keeps a guest's limits, so SetPeers closes it to have it dialed again.
// The caller must hold t.mu.
func (t *Transport) guestLinks(p *peer) (links []*link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		if l.isGuest && t.memberAddrs[listen.HostOf(l.conn.RemoteAddr())] {
			links = append(links, l)
		}
	}
	return links
}
