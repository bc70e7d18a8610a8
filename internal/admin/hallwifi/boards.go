package hallwifi

import (
	"slices"

	"shoal/cluster/agent"
	"shoal/internal/network/nodes"
)

// Boards lists the venues' nodes (boards) for which this node is the server on the Internet.
func Boards(a *agent.Agent, statuses *nodes.Board) (boards []Board) {
	if a.Standalone() {
		return nil
	}
	for _, link := range a.Transport().Status() {
		// A board is a reachable node whose private network this node is outside of. It must also
		// be able to take viewers: it is neither being emptied (draining) nor full.
		outside, _ := statuses.Outside(a.ID(), link.ID)
		if !outside || !link.Alive {
			continue
		}
		member, ok := a.MediaNode(link.ID)
		if !ok || member.Draining || nodes.HasPublicAddress(member.Addresses) {
			continue
		}
		for _, route := range statuses.Routes() {
			if route.Node == link.ID && !route.Full {
				addresses := append(slices.Clone(member.Addresses), link.Address)
				boards = append(boards, Board{ID: link.ID, Addresses: addresses, HTTP: route.HTTP})
			}
		}
	}
	return boards
}
