package peer

import (
	"slices"

	"shoal/internal/media"
	"shoal/internal/network/rendezvous"
)

// Node is one that a live can be taken from.
type Node struct {
	ID   string
	Site string // the local network that it is on; "" if that is not known
}

// Route says from which nodes this one, self, takes a live that owner feeds, the best first: the owner, unless that is on
// another site and other nodes share this one's. Then one node of the site takes the live from the owner, and the others
// from that one, so that one copy enters the site. living are the nodes that are in reach and carry media, in any order. All
// nodes of a site that see the same nodes choose the same one, another for each live.
func Route(live media.LiveID, self, owner string, living []Node) []string {
	site := func(id string) string {
		if i := slices.IndexFunc(living, func(n Node) bool { return n.ID == id }); i >= 0 {
			return living[i].Site
		}
		return ""
	}
	mine := site(self)
	if mine == "" || self == owner || site(owner) == mine {
		return []string{owner}
	}
	var here []string
	for _, n := range living {
		if n.Site == mine {
			here = append(here, n.ID)
		}
	}
	if first := rendezvous.Rank(string(live), here)[0]; first != self {
		return []string{first, owner}
	}
	return []string{owner}
}
