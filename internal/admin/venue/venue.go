// Package venue decides which of a cluster's nodes are boards at a venue, and which are their public
// servers on the Internet.
package venue

import (
	"slices"

	"shoal/cluster/agent"
	"shoal/cluster/members"
	"shoal/internal/network/nodes"
)

// Layout answers from this node's view of the cluster. It is safe for concurrent use.
type Layout struct{ Agent *agent.Agent }

// IsHere reports whether this node is at a venue. An administrator can choose one node as the
// cluster's voter. Every other node is then at a venue (Agent.AtVenue), and keeps working while it
// is cut off from the voter.
func (l Layout) IsHere() bool { return l.Agent.AtVenue(l.Agent.ID()) }

// Boards lists the nodes that can reach a venue's cameras, whether or not they are online.
func (l Layout) Boards() (ids []string) {
	// MediaNodes returns two lists: the online nodes and the offline ones.
	for _, m := range slices.Concat(l.Agent.MediaNodes()) {
		if l.Agent.AtVenue(m.ID) && !m.Draining && !nodes.HasPublicAddress(m.Addresses) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// IsBoard reports whether another node is one of the venue's boards.
func (l Layout) IsBoard(node string) bool { return slices.Contains(l.Boards(), node) }

// OtherBoards lists the venue's nodes, except this one.
func (l Layout) OtherBoards() []string {
	return slices.DeleteFunc(l.Boards(), func(id string) bool { return id == l.Agent.ID() })
}

// QueuesChanges reports whether changes may wait for quorum instead of failing. That applies at a
// venue. It also applies on a node that is about to be promoted to the only voter. Such a node
// commits the changes after its restart, including the audit log entry of the request for its
// promotion.
func (l Layout) QueuesChanges() bool { return l.IsHere() || l.Agent.PromotionRequested() }

// PublicServers lists the other nodes that have a public address. On a venue's node, it also lists
// the chosen voter, which is the only node that is not at the venue.
func (l Layout) PublicServers() []members.Node {
	// MediaNodes returns two lists: the online nodes and the offline ones.
	return slices.DeleteFunc(slices.Concat(l.Agent.MediaNodes()), func(m members.Node) bool {
		isVoter := l.IsHere() && !l.Agent.AtVenue(m.ID)
		return m.ID == l.Agent.ID() || !isVoter && !nodes.HasPublicAddress(m.Addresses)
	})
}

// IsPublicServer reports whether this node is the server on the Internet for a reachable node at a
// venue. That is so if this node is outside the other's private network. It is also so if AtVenue
// is true only for the other node, which means that this node was chosen as the cluster's voter.
// The second test works even before the links between the nodes have been measured.
func (l Layout) IsPublicServer(statuses *nodes.Board) bool {
	if !l.Agent.Several() {
		return false
	}
	self := l.Agent.ID()
	return slices.ContainsFunc(l.Agent.Reachable(), func(other string) bool {
		outside, _ := statuses.Outside(self, other)
		return outside || l.Agent.AtVenue(other) && !l.Agent.AtVenue(self)
	})
}
