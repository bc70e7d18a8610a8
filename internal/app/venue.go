package app

import (
	"context"
	"net"
	"slices"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/cluster/state"
	"shoal/internal/catalog/offline"
	"shoal/internal/network/nodes"
	"shoal/internal/network/rpc"
)

// atVenue reports whether this node queues changes while it is cut off from the chosen voter.
func (n *database) atVenue() bool { return n.agent.AtVenue(n.agent.ID()) }

// inVenue reports whether another node is one of the venue's boards.
func (n *database) inVenue(node string) bool { return slices.Contains(n.venueNodes(), node) }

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

// queuesChanges reports whether changes may wait for quorum instead of failing. That applies at a
// venue, and on a node that is about to become the only voter. The latter commits them after its
// restart, including the audit log entry of the request for its promotion.
func (n *database) queuesChanges() bool { return n.atVenue() || n.agent.PromotionRequested() }

// venueNodes lists the nodes that can reach a venue's cameras, whether or not they are online.
func (n *database) venueNodes() (ids []string) {
	// MediaNodes returns two lists: the online nodes and the offline ones.
	for _, m := range slices.Concat(n.agent.MediaNodes()) {
		if n.agent.AtVenue(m.ID) && !m.Draining && !nodes.HasPublicAddress(m.Addresses) {
			ids = append(ids, m.ID)
		}
	}
	return ids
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

// Index also grows with the queue, so that feeds drop a video that was withdrawn without quorum.
func (w queuedWrites) Index() uint64 { return w.queue.Index() }

func (w queuedWrites) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	return w.queue.NotifyChanges(ctx, c)
}
