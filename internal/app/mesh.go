package app

import (
	"context"
	"fmt"
	"math"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/relay/mesh"
	"shoal/tracker/socket"
)

// attachMesh lets viewers of a live stream share its parts, as far as the sharing setting allows.
func attachMesh(n *Node) error {
	mode := sharing(n.catalog)
	scopes := map[socket.Mode]mesh.Scope{socket.Local: mesh.SameNetwork, socket.On: mesh.Everybody}
	n.mesh = mesh.New(mesh.Options{
		Source: &n.source, Scope: func() mesh.Scope { return scopes[mode()] }, Busy: n.board.Strained,
		STUN: n.webrtc.STUNURI, PartHoldBack: n.cfg.HLS.PartHoldBack, Metrics: n.metrics,
	})
	n.mux.Handle(mesh.Pattern, n.mesh)
	n.serve(onStop("mesh", n.mesh.Close))
	return nil
}

func (n *Node) savedBitrate(id media.LiveID) int {
	if n.mesh == nil { // the board is built before the protocols are attached
		return 0
	}
	return int(min(n.mesh.SavedBitrate(id), math.MaxInt))
}

// EnableSharing changes the instance's P2P sharing setting to all viewers.
func (n *Node) EnableSharing(ctx context.Context) error {
	settings, err := n.catalog.Settings(ctx)
	if err == nil {
		settings.Sharing = catalog.EverybodyShares
		err = n.catalog.UpdateSettings(ctx, settings)
	}
	if err != nil {
		return fmt.Errorf("enable P2P sharing: %w", err)
	}
	return nil
}
