package app

import (
	"net/http"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/event/eventname"
	"shoal/internal/event/program"
	"shoal/internal/network/forward"
	"shoal/internal/storage/legacytalks"
)

// newPrograms builds the programs of conference rooms.
func (n *streams) newPrograms() *program.Routes {
	return program.NewRoutes(program.Options{
		Store:       n.talks,
		Names:       n.eventNames,
		Starter:     n.talkStarter,
		Holds:       n.talkHolds,
		Lives:       n.lives,
		Queue:       n.queue,
		Clock:       n.calendarClock,
		Event:       n.offline.Event,
		Forward:     n.forwardToIngestNode,
		ClusterTime: n.cluster.Now,
	})
}

// attachTalks serves the programs, and runs the work that follows talks.
func (n *streams) attachTalks() {
	n.mount(n.programs)
	n.mount(eventname.Routes{Store: n.eventNames})
	n.serve(task("unrecorded talks", n.talkStarter.Run))
	n.serve(task("reviews", n.screener.Run))
	n.serve(task("postponed talks", n.legacyTalks.ReleaseHeld))
	n.serve(task("talks during an upgrade", n.legacyTalks.RecordDuringUpgrade))
}

func (n *streams) newLegacyTalks() *legacytalks.Service {
	return &legacytalks.Service{
		DataDir:     n.cfg.Data,
		Catalog:     n.catalog,
		Talks:       n.talks,
		Store:       n.store,
		Lifecycle:   n.replicas.Lifecycle,
		Captions:    n.captions,
		Hub:         n.hub,
		Lives:       n.lives,
		Recorder:    n.recorder,
		NextSegment: n.claims.NextSegment,
		MayRecover:  n.startup.MayRecover,
		Upgraded:    n.upgradedTo(state.CommandSet050),
		IsCutOff:    func() bool { return !n.cluster.Quorum() || n.queue.ChangesVideos() },
		Log:         n.log,
	}
}

// forwardToIngestNode passes a call to the node that receives its stream, unless that is this node.
func (n *streams) forwardToIngestNode(c *api.Call) (forwarded bool, err error) {
	node := n.jobCluster().IngestNode(c.Video.LiveID())
	if node == "" || node == n.agent.ID() || n.proxy == nil {
		return false, nil
	}
	// A request that has already been forwarded is not passed on again, so that it cannot loop.
	if forward.IsForwarded(c.Request) || n.proxy.Pass(c.Writer, c.Request, node) != nil {
		return false, api.CodeErrorf(http.StatusServiceUnavailable, api.CodeUnavailable,
			"The server that receives this stream cannot be reached. Try again in a moment.")
	}
	return true, nil
}
