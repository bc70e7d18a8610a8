package mesh

import (
	"time"

	"shoal/relay/mesh/wire"
)

// maxLeafDelay is about how long a part takes to reach a leaf, which therefore loses no time.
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

// announce sends an update to all peers. On a short line, its copies would fill the router's queue
// just when the roots fetch the part, so the peers who forward nothing get theirs later.
func (sw *swarm) announce(update wire.Update) {
	message := announcement{withPlaylist: encode(update)}
	if len(update.Parts) > 0 {
		message.partsOnly = encode(wire.Update{Parts: sw.feed.withInits})
	}
	newest := (sw.feed.seq - 1) % wire.Trees
	var leaves []*client
	for _, c := range sw.clients {
		position := c.route[newest]
		if sw.scope == Asked && position.Parent != 0 && len(position.Children) == 0 {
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

// announceToLeaves must be called before the next update, which builds on the deferred one.
func (sw *swarm) announceToLeaves() {
	for _, c := range sw.deferred.leaves {
		sw.deferred.message.sendTo(c)
	}
	sw.deferred = deferredUpdate{}
}
