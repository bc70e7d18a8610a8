package app

import (
	"time"

	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/relay"
)

// countViewer implements relay.Source.OnViewer.
func (n *Node) countViewer(r relay.Request) (leave func()) {
	return n.audience.Join(string(r.Stream), audience.ParseTransport(r.Transport), r.From)
}

// delivery returns how this node's viewers receive a stream.
func (n *Node) delivery(id media.LiveID) nodes.Delivery {
	d := n.audience.Delivery(string(id), time.Now())
	d.SavedBitrate = n.savedBitrate(id)
	return d
}

// clusterDelivery is like delivery, for the viewers of all nodes.
func (n *Node) clusterDelivery(id media.LiveID) nodes.Delivery {
	return n.board.Delivery(string(id), n.delivery(id))
}
