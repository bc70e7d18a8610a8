package app

import (
	"context"

	"shoal/firmware/machine"
	"shoal/internal/admin/streammon"
	"shoal/internal/api/appliance"
	"shoal/internal/catalog"
	"shoal/internal/live/deadair"
	"shoal/internal/media"
)

// attachStreamMonitor sets up the monitor of this node's broadcasts and of its line to a public
// server.
func (n *outputs) attachStreamMonitor(deadAir *deadair.Monitor) *streammon.Monitor {
	monitor := streammon.New(streammon.Options{
		Self:     n.agent.ID(),
		Lives:    n.lives,
		Catalog:  n.catalog,
		Talks:    n.talks,
		Replicas: n.replicas,
		Proposer: n.cluster, // reports are not queued without quorum, so committed state has them all
		Reader:   n.cluster,
		DataDir:  n.cfg.Data,
		Disk:     n.store.Disk,
		Now:      n.cluster.Now,
		Audience: func(id media.LiveID) (viewers, freezing int) {
			return n.viewerCount(string(id)), n.statusBoard.Delivery(string(id), n.held.Delivery(id)).Freezing
		},
		DeadAir:     deadAir,
		Program:     n.talkIntervals(),
		Nodes:       n.statusBoard,
		Agent:       n.agent,
		Relay:       n.relay,
		Uplink:      n.uplink,
		OnSpareLine: n.spareLine.Load,
		Log:         n.log,
	})
	n.agent.Handle(streammon.Service, monitor.Serve)
	n.agent.Handle(streammon.TestService, streammon.ServeTest)
	n.mount(monitor)
	n.serve(untilCanceled("stream monitor", monitor.Run))
	n.serve(task("partial replays", func(ctx context.Context) { monitor.MarkPartialReplays(ctx, n.cluster.Leads, n.agent.Several) }))
	return monitor
}

// monitoredStore lets the REST API ask whether a replay is partial; see
// streammon.Monitor.IsPartial.
type monitoredStore struct {
	clusterStore
	monitor *streammon.Monitor
}

func (s monitoredStore) IsPartial(ctx context.Context, v *catalog.Video) bool {
	return s.monitor.IsPartial(ctx, v)
}

// monitoredBoard adds a number to a board's status: the broadcasts that the board has not finished
// sending to its public server.
type monitoredBoard struct {
	machine.Machine
	monitor *streammon.Monitor
}

func (b monitoredBoard) Status(ctx context.Context) appliance.Board {
	s := b.Machine.Status(ctx)
	s.Uploads = b.monitor.Uploads(ctx)
	return s
}
