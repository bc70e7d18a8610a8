package mesh

import (
	"time"

	"shoal/relay/mesh/wire"
)

// maxLeafDelay limits how long an update is withheld from a leaf, a peer that forwards the newest
// part to nobody. The part itself takes about this long to reach a leaf, so the leaf loses no time.
const maxLeafDelay = 250 * time.Millisecond

// announcement is an encoded update of the feed.
type announcement struct {
	withPlaylist []byte
	partsOnly    []byte // nil if there are no new parts
}

func (a announcement) sendTo(c *client) {
	switch {
	case !c.omitsPlaylist:
		c.send(a.withPlaylist)
	case a.partsOnly != nil:
		c.send(a.partsOnly)
	}
}

// deferredUpdate is an update that the leaves of a tree have yet to get.
type deferredUpdate struct {
	message announcement
	leaves  []*client
	due     <-chan time.Time
}

// announce sends an update to all peers. In the scope Asked, which is meant for a node with a slow
// uplink, the leaves get the update later. Sending every copy at once would fill the router's queue
// just when the roots (the peers without a parent) fetch the new part from the node.
func (sw *swarm) announce(update wire.Update) {
	message := announcement{withPlaylist: encode(update)}
	if len(update.Parts) > 0 {
		message.partsOnly = encode(wire.Update{Parts: sw.feed.withInits})
	}
	// Parts take turns among the trees by sequence number, and feed.seq is that of the next part.
	newestPartTree := (sw.feed.seq - 1) % wire.Trees
	var leaves []*client
	for _, c := range sw.clients {
		position := c.route[newestPartTree]
		isLeaf := position.Parent != 0 && len(position.Children) == 0 // a root's Parent is 0
		if sw.scope == Asked && isLeaf {
			leaves = append(leaves, c)
		} else {
			message.sendTo(c)
		}
	}
	if len(leaves) > 0 {
		delay := min(sw.feed.window.PartTarget/4, maxLeafDelay)
		sw.deferred = deferredUpdate{message: message, leaves: leaves, due: time.After(delay)}
	}
}

// announceToLeaves sends the deferred update, if there is one. It must be called before the next
// update is sent, because each update builds on the previous one.
func (sw *swarm) announceToLeaves() {
	for _, c := range sw.deferred.leaves {
		sw.deferred.message.sendTo(c)
	}
	sw.deferred = deferredUpdate{}
}
