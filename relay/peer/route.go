package peer

import (
	"slices"

	"shoal/internal/media"
	"shoal/internal/network/rendezvous"
)

// Node is a possible upstream node for a stream.
type Node struct {
	ID   string
	Site string // its local network; "" if unknown
}

// Route returns the upstream nodes for the node named self, best first. The owner is the stream's
// ingest node, and is normally the only result. If the owner is at another site, one entry node at
// the local site relays from the owner, and the site's other nodes relay from the entry node. Only
// one copy of the stream thus enters the site.
//
// The last argument lists the reachable nodes that handle media, in any order. Given the same list,
// all nodes at a site choose the same entry node. The choice varies from stream to stream.
func Route(live media.LiveID, self, owner string, alive []Node) []string {
	site := func(id string) string {
		if i := slices.IndexFunc(alive, func(n Node) bool { return n.ID == id }); i >= 0 {
			return alive[i].Site
		}
		return ""
	}
	localSite := site(self)
	if localSite == "" || self == owner || site(owner) == localSite {
		return []string{owner}
	}
	var sameSite []string
	for _, n := range alive {
		if n.Site == localSite {
			sameSite = append(sameSite, n.ID)
		}
	}
	if entryNode := rendezvous.Rank(string(live), sameSite)[0]; entryNode != self {
		return []string{entryNode, owner}
	}
	return []string{owner}
}
