package nodes

// Outside reports whether node is outside the private network of other, as a server on the Internet
// is for the machine at a venue. The second result is false until node has reported a link to
// other.
func (b *Board) Outside(node, other string) (outside, known bool) {
	if node == other {
		return false, true
	}
	nodeStatus, _ := b.statusOf(node)
	otherStatus, _ := b.statusOf(other)
	// Each of the two reports whether it sees the other one behind a NAT.
	linkToOther, known := nodeStatus.Connectivity.Neighbor(other)
	linkToNode, _ := otherStatus.Connectivity.Neighbor(node)
	// A VPN hides the NAT. The node therefore also counts as outside if it was chosen as the
	// cluster's only voter, and the round-trip time shows that the two are not on one local
	// network.
	isPublicServer := b.o.AtVenue != nil && b.o.AtVenue(other) && !b.o.AtVenue(node) && linkToOther.RTT >= rttStep
	return (linkToOther.BehindNAT || isPublicServer) && !linkToNode.BehindNAT, known
}

// AcrossNAT reports whether this node is outside another's private network, or the reverse.
func (b *Board) AcrossNAT(node string) bool {
	here, _ := b.Outside(b.o.Self, node)
	there, _ := b.Outside(node, b.o.Self)
	return here || there
}
