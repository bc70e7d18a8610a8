package mesh

import (
	"time"

	"shoal/relay/mesh/wire"
)

// maxLeafDelay is about how long a part takes to reach a leaf, which therefore loses no time.
const maxLeafDelay = 250 * time.Millisecond

// deferredUpdate is an update that the leaves of a tree have yet to get.
type deferredUpdate struct {
	message []byte
	leaves  []*client
	due     <-chan time.Time
}

// announce sends an update to all peers. On a short line, its copies would fill the router's queue
// just when the roots fetch the part, so the peers who forward nothing get theirs later.
func (sw *swarm) announce(message []byte) {
	newest := (sw.feed.seq - 1) % wire.Trees
	var leaves []*client
	for _, c := range sw.clients {
		position := c.route[newest]
		if sw.scope == Asked && position.Parent != 0 && len(position.Children) == 0 {
			leaves = append(leaves, c)
		} else {
			c.send(message)
		}
	}
	if len(leaves) > 0 {
		delay := min(sw.feed.window.PartTarget/4, maxLeafDelay)
		sw.deferred = deferredUpdate{message: message, leaves: leaves, due: time.After(delay)}
	}
}

// announceToLeaves must be called before the next update, which builds on the deferred one.
func (sw *swarm) announceToLeaves() {
	for _, c := range sw.deferred.leaves {
		c.send(sw.deferred.message)
	}
	sw.deferred = deferredUpdate{}
}
