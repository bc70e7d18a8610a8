// Package jobcluster tells the supervisor of stream jobs which node receives a stream, and which node
// sends its restreams.
package jobcluster

import (
	"cmp"

	"shoal/cluster/agent"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// Cluster implements jobs.Cluster.
type Cluster struct {
	*agent.Agent
	Lives *broadcast.Lives
}

func (c Cluster) Self() string { return c.ID() }

func (c Cluster) Leads() bool { return c.Node().Leads() }

func (c Cluster) Quorum() bool { return c.Node().Quorum() }

// IngestNode returns the node that receives a stream's source, or "" if it has no open broadcast.
func (c Cluster) IngestNode(id media.LiveID) string {
	if c.Lives.IsLocal(id) { // also true if this node has taken over from a failed node
		return c.Self()
	}
	if s, ok := c.Lives.Get(id); ok && s.State.IsOpen() {
		return cmp.Or(s.Node, c.Self())
	}
	return ""
}

// NodeName returns a node's name, or "" if the cluster has no other nodes.
func (c Cluster) NodeName(id string) string {
	if m, _ := c.MediaNode(id); c.Several() {
		return m.Name
	}
	return ""
}
