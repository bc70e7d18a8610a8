package app

import (
	"context"
	"slices"

	"shoal/internal/event/languages"
	"shoal/internal/live/delay"
	"shoal/relay/hls"
	"shoal/relay/lookup"
)

// newDelays builds the safety delays.
func (n *streams) newDelays(ctx context.Context, languageStore *languages.Store) (*delay.Delays, error) {
	return delay.New(ctx, delay.Options{
		Self:         n.agent.ID(),
		Memory:       n.cfg.Limits.MemoryBytes(),
		Settings:     n.settings,
		Hub:          n.hub,
		Library:      n.library,
		Nodes:        n.statusBoard,
		Languages:    languageStore,
		Catalog:      n.offline,
		Claims:       n.claims,
		Lives:        &n.later.lives,
		Titles:       &n.later.titles,
		Relay:        &n.later.relay,
		ReadRecorded: n.store.ReadSegment,
	})
}

// attachDelay serves the routes of the safety delay's setting, and runs the delays.
func (n *streams) attachDelay() {
	n.mount(delay.Routes(n.lives))
	n.serve(task("safety delays", n.delays.Run))
}

// pathways lists the nodes to which HLS content steering may send a player. With a safety delay,
// another node may play a stream earlier or later than this node. Players must not move to such a
// node, so it is left out.
func (n *streams) pathways() []hls.Pathway {
	all := lookup.Pathways(n.statusBoard, n.cfg.PublicURL)()
	return slices.DeleteFunc(all, func(p hls.Pathway) bool { return n.delays.Separates(p.Node) })
}
