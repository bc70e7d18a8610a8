package app

import (
	"net/http"
	"slices"

	"shoal/internal/admin/hallwifi"
	"shoal/internal/network/nodes"
	"shoal/internal/web"
)

// hall tells a watch page how its guest may reach the venue's node over the local network. It runs
// for each watch page.
func (n *services) hall(r *http.Request) web.Hall {
	origin, near := hallwifi.Find(r, n.hallBoards())
	return web.Hall{Origin: origin, Near: near, Trusted: r.TLS == nil && n.internet.TrustedOrigin() != ""}
}

// hallBoards lists the boards for which this node is the public server.
func (n *services) hallBoards() (boards []hallwifi.Board) {
	if n.agent.Standalone() {
		return nil
	}
	for _, link := range n.agent.Transport().Status() {
		// A board is a reachable node whose private network this node is outside of. It must also
		// be able to take viewers: it is neither being emptied (draining) nor full.
		outside, _ := n.statusBoard.Outside(n.agent.ID(), link.ID)
		if !outside || !link.Alive {
			continue
		}
		member, ok := n.agent.MediaNode(link.ID)
		if !ok || member.Draining || nodes.HasPublicAddress(member.Addresses) {
			continue
		}
		for _, route := range n.statusBoard.Routes() {
			if route.Node == link.ID && !route.Full {
				addresses := append(slices.Clone(member.Addresses), link.Address)
				boards = append(boards, hallwifi.Board{ID: link.ID, Addresses: addresses, HTTP: route.HTTP})
			}
		}
	}
	return boards
}
