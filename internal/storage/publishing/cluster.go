package publishing

import (
	"context"
	"net"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rpc"
	"shoal/internal/storage/publishing/remote"
)

// Service names the service that Queue.Serve handles.
const Service = "publishing"

var service = rpc.Service{Name: Service, Timeout: 3 * time.Second, MaxSize: 4 << 20}

// Node is this node's part in Raft; cluster.Node implements it.
type Node interface {
	Leads() bool
	Leader() string
	Consistent(context.Context) error
	Now() time.Time
}

// Network reaches the other nodes. *agent.Agent implements it.
type Network interface {
	Alive(node string) bool
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// Cluster connects a Queue to the other nodes.
type Cluster struct {
	Node    Node
	Network Network
	// Boards lists the other nodes that accept changes without quorum (see package offline).
	Boards func() []string
	// HasRecording reports whether a node has a replica of a session's recording.
	HasRecording func(session, node string) bool
	// IsPartial reports whether a part of a replay is on an unreachable node right now. The replay's
	// stored mark (see package partial) says the same, but may lag by some seconds. If IsPartial is
	// nil, only that mark is used.
	IsPartial func(context.Context, *catalog.Video) bool
	// HasQueuedChanges reports whether changes to videos wait on this node.
	HasQueuedChanges func() bool
	// IsUpgraded reports whether all nodes are newer than Shoal 0.6.0.
	IsUpgraded func() bool
}

// report is the service's reply. Its request is an empty object.
type report struct {
	QueuedChanges bool                `json:"queuedChanges"`
	Activities    map[string]activity `json:"activities"`
}

// Serve answers another node.
func (q *Queue) Serve(_ string, c net.Conn) {
	rpc.Serve(service, c, func(struct{}) any {
		return report{QueuedChanges: q.Cluster.HasQueuedChanges(), Activities: q.progress.snapshot()}
	})
}

func (c *Cluster) reportOf(ctx context.Context, node string) (r report, ok bool) {
	if node == "" || !c.Network.Alive(node) {
		return r, false
	}
	err := service.Call(ctx, c.Network.Open, node, struct{}{}, &r)
	return r, err == nil
}

// activities returns the leader's progress, or nil if it is unreachable.
func (q *Queue) activities(ctx context.Context) map[string]activity {
	if q.Cluster.Node.Leads() {
		return q.progress.snapshot()
	}
	r, _ := q.Cluster.reportOf(ctx, q.Cluster.Node.Leader())
	return r.Activities
}

// checkBoards fails if a deletion or restriction of the video may be queued on a board, which is a
// venue's node that accepts changes without quorum. The boards of a venue share their queues, so a
// reachable board can answer for an unreachable one. An unreachable board therefore causes a failure
// only if it has the video's recording, or if no board is reachable. With skipUnreachable, it never
// does.
func (c *Cluster) checkBoards(ctx context.Context, v *catalog.Video, skipUnreachable bool) error {
	errWaiting := &remote.Error{Reason: reasonBoard}
	if c.HasQueuedChanges() {
		return errWaiting
	}
	boards := c.Boards()
	unreachable := 0
	for _, board := range boards {
		r, ok := c.reportOf(ctx, board)
		if r.QueuedChanges {
			return errWaiting
		}
		if ok || skipUnreachable {
			continue
		}
		unreachable++
		hasRecording := slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool { return c.HasRecording(r.Session, board) })
		if hasRecording || unreachable == len(boards) {
			return errWaiting
		}
	}
	return nil
}
