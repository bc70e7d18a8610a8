package app

import (
	"shoal/internal/catalog"
	"shoal/internal/catalog/sharing"
	"shoal/internal/media"
	"shoal/relay/mesh"
	"shoal/tracker/socket"
)

// attachP2P serves the WebSocket tracker and the mesh, which let viewers share media peer to peer.
// The instance's sharing setting determines which viewers may do so.
func (n *services) attachP2P() (*mesh.Server, error) {
	scopes := map[catalog.Sharing]mesh.Scope{
		catalog.SharingLocal: mesh.SameNetwork,
		catalog.SharingOn:    mesh.Everybody,
		sharing.Auto:         mesh.Asked,
	}
	server := mesh.New(mesh.Options{
		Source: &n.source, Scope: func() mesh.Scope { return scopes[n.line.Sharing()] }, Busy: n.statusBoard.Overloaded,
		STUN: n.webrtc.STUNURI, SpareRate: n.capacity.SpareLine, OnShortage: n.capacity.YieldLine,
		IsListed:     n.admission.IsListed,
		PartHoldBack: n.cfg.HLS.PartHoldBack, Metrics: n.metrics,
	})

	modes := map[catalog.Sharing]socket.Mode{catalog.SharingLocal: socket.Local, catalog.SharingOn: socket.On, sharing.Auto: socket.Asked}
	tracker, err := socket.New(socket.Options{
		Self:    n.agent.ID(),
		Mode:    func() socket.Mode { return modes[n.line.Sharing()] },
		Home:    n.members.TrackerNode,
		Network: n.agent,
		Metrics: n.metrics,
		Videos:  sharedVideos{server},
	})
	if err != nil {
		return nil, err
	}
	n.agent.Handle(socket.Service, tracker.Handle)
	n.mux.Handle(socket.Path, n.admission.Guard(tracker))
	n.serve(untilCanceled("tracker", tracker.Run))

	n.mux.Handle(mesh.Pattern, n.admission.Guard(server))
	n.later.mesh.Bind(server)
	n.later.tracker.Bind(tracker)
	n.mount(n.admission)
	n.serve(onStop("mesh", server.Close))
	return server, nil
}

// sharedVideos implements socket.Videos.
type sharedVideos struct{ mesh *mesh.Server }

func (v sharedVideos) MayShare(uuid string) bool { return v.mesh.MayShare(media.LiveID(uuid)) }
