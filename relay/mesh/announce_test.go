package mesh

import (
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/relay/mesh/wire"
)

func TestLeavesHearLastOnShortLine(t *testing.T) {
	for _, c := range []struct {
		name       string
		scope      Scope
		position   wire.Position
		isDeferred bool
	}{
		{"root", Asked, wire.Position{}, false},
		{"parent", Asked, wire.Position{Parent: 2, Children: []wire.PeerID{3}}, false},
		{"leaf", Asked, wire.Position{Parent: 2}, true},
		{"leaf on any line", Everybody, wire.Position{Parent: 2}, false},
	} {
		peer := &client{route: wire.Route{c.position}, queue: make(chan []byte, queueLength)}
		sw := &swarm{
			swarmKey: swarmKey{scope: c.scope},
			feed:     feed{seq: 1, window: &live.Window{PartTarget: time.Second}},
			clients:  map[wire.PeerID]*client{1: peer},
		}
		sw.announce([]byte("{}"))
		if isDeferred := len(peer.queue) == 0; isDeferred != c.isDeferred {
			t.Errorf("%s: deferred = %t, want %t", c.name, isDeferred, c.isDeferred)
		}
		sw.announceToLeaves()
		sw.announceToLeaves()
		if len(peer.queue) != 1 {
			t.Errorf("%s: got the update %d times, want once", c.name, len(peer.queue))
		}
	}
}
