package app

import (
	"slices"

	"shoal/internal/app/hallwifi"
	"shoal/internal/network/nodes"
)

// hallBoards implements hallwifi.Finder.
func (n *services) hallBoards() (boards []hallwifi.Board) {
	if n.agent.Standalone() {
		return nil
	}
	for _, link := range n.agent.Transport().Status() {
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
				boards = append(boards, hallwifi.Board{Addresses: addresses, HTTP: route.HTTP})
			}
		}
	}
	return boards
}
