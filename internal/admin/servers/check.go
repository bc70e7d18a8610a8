// Package servers checks a node's database, and its connections to the rest of its cluster.
package servers

import (
	"context"
	"errors"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/session"
	"shoal/internal/admin/streammon"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/remote"
	"shoal/internal/storage/blob"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/health"
	"shoal/relay/peer"
)

// A health result is Kept if all is well, Broken if there is a problem, and NotDue if nothing is
// required now. A "venue's board" is the small machine at an event, which may be switched off
// between events. Its "public server" is the node on the Internet that serves its streams, and the
// "uplink" is the connection between the two.

var (
	nodeError = &health.Reason{Code: "node_error", Page: "/admin/nodes?node={subject}#hardware"}

	nodeLost   = lostContact("node_lost", health.Release030)
	noQuorum   = lostContact("no_quorum", health.Release030)
	uplinkDown = lostContact("uplink_down", health.Release040)
	// nodeRejected means that the cluster was restored or promoted without this node.
	nodeRejected = &health.Reason{
		Code:         "node_rejected",
		LocalView:    true,
		Audience:     health.Admins,
		Page:         "/setup#join",
		EmailedSince: health.Release060,
		EmailDelay:   time.Minute,
	}
)

// lostContact returns the reason for a problem in which this node cannot reach others.
func lostContact(code string, emailedSince health.Release) *health.Reason {
	return &health.Reason{Code: code, LocalView: true, Page: "/admin/nodes", EmailedSince: emailedSince, EmailDelay: time.Minute}
}

// Cluster holds what the checks observe.
type Cluster struct {
	Data       string // the data directory
	Agent      *agent.Agent
	Lives      *broadcast.Lives
	Catalog    *catalog.Catalog
	Streams    *streammon.Monitor
	Controller *remote.Controller
	Relay      *peer.Relay // nil on a standalone node
}

// Checks report a database that has failed or cannot be written, unreachable nodes, a lost quorum, and
// nodes that do not receive a broadcast.
func (c Cluster) Checks() []health.Check {
	return []health.Check{
		{Name: "database", Reasons: []*health.Reason{nodeError, blob.DataDiskFailed, blob.DiskFull}, Observe: c.observeDatabase},
		{Name: "servers", Reasons: []*health.Reason{nodeLost, uplinkDown, noQuorum, nodeRejected}, Observe: c.observeServers},
		{Name: "delivery", Scope: health.OfBroadcast, Reasons: []*health.Reason{deliveryFailed}, Observe: c.observeDelivery},
	}
}

func (c Cluster) observeDatabase(context.Context) ([]health.Result, error) {
	status := c.Agent.Node().Status()
	var results []health.Result
	switch err := session.CheckWritable(c.Data); {
	case diskio.IsReadOnly(err): // blame the disk, because restarting the node would not repair it
		results = blob.DataDiskFailed.IfError(errors.Unwrap(err))
	case status.Stalled:
		results = blob.DataDiskFailed.IfError(diskio.ErrHanging)
	default:
		results = nodeError.IfError(status.Err)
	}
	if status.DiskFull {
		// Broken takes a subject and a detail, which are not needed here. The item "space" tells
		// this result apart from the one above.
		results = append(results, blob.DiskFull.Broken("", "").For("space", ""))
	}
	if !c.Agent.Several() {
		return results, nil
	}
	// Expect a result from each connected node, so that one that does not answer is reported as
	// unchecked instead of looking healthy.
	online, _ := c.Agent.MediaNodes()
	for _, node := range online {
		if node.ID != c.Agent.ID() {
			results = append(results, health.Expected(node.ID).Named(node.Name))
		}
	}
	return results, nil
}

func (c Cluster) observeServers(ctx context.Context) ([]health.Result, error) {
	// The other nodes answer, but refuse this one. Report only that, because waiting will not help.
	if c.Agent.Rejected() {
		return nodeRejected.If(true), nil
	}
	if !c.Agent.Several() { // a single node has no peers or quorum to lose
		return nil, nil
	}
	members, err := c.Agent.Members(ctx)
	if err != nil {
		return nil, err
	}
	var results []health.Result
	for _, m := range members {
		// m.Expected (unrelated to health.Expected) marks a member that has never connected, and so
		// cannot be lost.
		if !m.Expected {
			results = append(results, c.observePeer(ctx, m.ID).Named(m.Name))
		}
	}
	if !c.Agent.Node().Quorum() {
		results = append(results, noQuorum.Broken("", "").Named(c.Agent.Name()))
	}
	return results, nil
}

// IsComplete reports whether every member is online, apart from a venue's board that may be off.
func (c Cluster) IsComplete(ctx context.Context) bool {
	if !c.Agent.Several() {
		return true
	}
	members, err := c.Agent.Members(ctx)
	for _, m := range members {
		if !m.Expected && !c.Agent.Alive(m.ID) && !c.mayBeOff(ctx, m.ID) {
			return false
		}
	}
	return err == nil
}

func (c Cluster) observePeer(ctx context.Context, node string) health.Result {
	switch {
	case c.Agent.Alive(node):
		return health.Kept(node)
	case c.mayBeOff(ctx, node):
		return health.NotDue(node)
	case node == c.Streams.PublicServer():
		return uplinkDown.Broken(node, "")
	}
	return nodeLost.Broken(node, "")
}

// mayBeOff reports whether a node is a venue's board that was not broadcasting when it disappeared.
func (c Cluster) mayBeOff(ctx context.Context, node string) bool {
	// The absence is a problem if the node is not at a venue, if this node is at a venue too, or if
	// a broadcast is waiting for the node.
	if !c.Agent.AtVenue(node) || c.Agent.AtVenue(c.Agent.ID()) || c.Lives.Awaits(node) {
		return false
	}
	// If the cluster had to end a broadcast of the unreachable node, that node was broadcasting.
	abandoned, err := c.Catalog.HasAbandoned(ctx, node)
	return err == nil && !abandoned
}
