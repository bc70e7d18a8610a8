package nodes

// Outside reports whether a node is outside the private network of another, as a public server is for
// a venue's board. The second result is false until the node has reported a link to the other.
func (b *Board) Outside(node, other string) (outside, known bool) {
	if node == other {
		return false, true
	}
	near, _ := b.statusOf(node)
	far, _ := b.statusOf(other)
	inbound, known := near.Connectivity.Neighbor(other)
	outbound, _ := far.Connectivity.Neighbor(node)
	// A VPN hides the NAT, so the choice of a distant node as the only voter counts too.
	isPublicServer := b.o.AtVenue != nil && b.o.AtVenue(other) && !b.o.AtVenue(node) && inbound.RTT >= rttStep
	return (inbound.BehindNAT || isPublicServer) && !outbound.BehindNAT, known
}

// AcrossNAT reports whether this node is outside another's private network, or the reverse.
func (b *Board) AcrossNAT(node string) bool {
	here, _ := b.Outside(b.o.Self, node)
	there, _ := b.Outside(node, b.o.Self)
	return here || there
}
