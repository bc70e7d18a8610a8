package app

import (
	"context"
	"net"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/cluster/state"
	"shoal/internal/catalog/offline"
	"shoal/internal/network/rpc"
)

// gatedNetwork connects to nodes outside the venue only once the changes that were queued without
// quorum are committed. Those nodes thus learn of a video's restrictions before they get its media.
type gatedNetwork struct {
	*agent.Agent
	open rpc.Open
}

func (n *database) gatedNetwork() gatedNetwork {
	return gatedNetwork{Agent: n.agent, open: n.queue.GatedOpen(n.agent.Open)}
}

func (g gatedNetwork) Open(ctx context.Context, node, service string) (net.Conn, error) {
	return g.open(ctx, node, service)
}

// queuedWrites reads the committed state, but sends proposals through the offline queue. Without
// the queue, an administrator's action would fail without quorum, because it must be added to the
// audit log.
type queuedWrites struct {
	*cluster.Node
	queue *offline.Queue
}

func (w queuedWrites) Propose(ctx context.Context, c state.Command) (any, error) {
	return w.queue.Propose(ctx, c)
}

// Index returns a version of the state that also grows with each queued change. Cached feeds are
// thus rebuilt, and drop a video that was withdrawn without quorum.
func (w queuedWrites) Index() uint64 { return w.queue.Index() }

func (w queuedWrites) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	return w.queue.NotifyChanges(ctx, c)
}
