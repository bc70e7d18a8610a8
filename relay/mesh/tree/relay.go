package tree

import "shoal/relay/mesh/wire"

// SetRelay marks a peer as a relay. A relay already has the stream, so it stays a root of every
// tree.
func (p *Planner) SetRelay(id wire.PeerID) {
	if m := p.byID[id]; m != nil {
		m.isRelay = true
	}
}

// CopiesFromNode returns how many copies of the stream the node sends to viewers who could have a
// parent. The node feeds each root, which is a peer without a parent in one of the trees. Relays
// are not counted, and neither are isolated viewers, who have lost too many parents to get another.
func (p *Planner) CopiesFromNode() int {
	roots := 0
	for _, m := range p.members {
		for tree := range m.vertices {
			if !m.isRelay && !m.isolated && m.vertices[tree].parent == nil {
				roots++
			}
		}
	}
	return roots / wire.Trees // a root of one tree gets only that tree's share of the parts
}

// HasChildren reports whether a peer uploads to any other peer.
func (p *Planner) HasChildren(id wire.PeerID) bool {
	for tree := range wire.Trees {
		if m := p.byID[id]; m != nil && len(m.vertices[tree].children) > 0 {
			return true
		}
	}
	return false
}
