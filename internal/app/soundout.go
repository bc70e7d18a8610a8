package app

import (
	"context"

	"shoal/internal/live"
	"shoal/internal/live/soundout"
	"shoal/internal/media"
	"shoal/relay"
)

// attachSoundOutput plays streams out of this node's sound cards.
func (n *features) attachSoundOutput() {
	service := &soundout.Service{
		Self:    n.agent.ID(),
		Cards:   n.capture,
		Sandbox: n.sandbox,
		Find: func(ctx context.Context, id media.LiveID) (*live.Stream, bool) {
			if follower, ok := n.source.Lives.(relay.Follower); ok {
				_, _ = follower.Follow(ctx, id) // after a failure, the lookup below finds no stream
			}
			return n.source.Lives.Stream(id)
		},
	}
	n.mount(service.Register(n.jobs))
}
