package app

import (
	"context"
	"slices"

	"shoal/internal/event/languages"
	"shoal/internal/live/delay"
	"shoal/internal/media"
	"shoal/relay/hls"
	"shoal/relay/lookup"
)

// newDelays builds the safety delays.
func (n *streams) newDelays(ctx context.Context, languageStore *languages.Store) (*delay.Delays, error) {
	return delay.New(ctx, delay.Options{
		Self:     n.agent.ID(),
		Memory:   n.cfg.Limits.MemoryBytes(),
		Settings: n.settings,
		Hub:      n.hub,
		Library:  n.library,
		Nodes:    n.statusBoard,
		Parent:   languageStore.Parent,
		Status:   n.later.broadcastStatus,
		Owner:    n.claims.Owner,
		Event:    n.offline.Event,
		Title: func(id media.LiveID) string {
			title, _ := n.later.titles.Get().Get(id)
			return title
		},
		Relay:        &n.later.relay,
		ReadRecorded: n.store.ReadSegment,
	})
}

// attachDelay serves and watches the setting.
func (n *streams) attachDelay() {
	n.mount(delay.Routes(n.lives))
	n.serve(task("safety delays", n.delays.Run))
}

// pathways lists the nodes for content steering.
func (n *streams) pathways() []hls.Pathway {
	all := lookup.Pathways(n.statusBoard, n.cfg.PublicURL)()
	return slices.DeleteFunc(all, func(p hls.Pathway) bool { return n.delays.Separates(p.Node) })
}
