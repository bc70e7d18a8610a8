package app

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/live"
	"shoal/internal/live/soundout"
	"shoal/internal/media"
	"shoal/relay"
)

// attachSoundOutput plays streams out of this node's sound cards.
func (n *features) attachSoundOutput() {
	service := &soundout.Service{
		Self:     n.agent.ID(),
		Cards:    n.capture,
		Sandbox:  n.sandbox,
		Upgraded: n.allNodesKnowSoundCards,
		Find: func(ctx context.Context, id media.LiveID) (*live.Stream, bool) {
			if follower, ok := n.source.Lives.(relay.Follower); ok {
				_, _ = follower.Follow(ctx, id) // after a failure, the lookup below finds no stream
			}
			return n.source.Lives.Stream(id)
		},
	}
	n.mount(service.Register(n.jobs))
}

// allNodesKnowSoundCards reports whether every node can play on a sound card, and add one's audio
// to a camera.
func (n *features) allNodesKnowSoundCards() bool {
	return n.cluster.Versions().Commands >= state.CommandSet050
}
