package jobcluster

import (
	"cmp"
	"slices"

	"shoal/cluster/agent"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
)

// Topology implements jobs.Topology. All fields are required.
type Topology struct {
	Agent    *agent.Agent
	Lives    *broadcast.Lives
	Statuses *nodes.Board
	Upgraded func() bool // an ingest node before 0.4.0 would ignore the gateway
}

func (t Topology) OnlinePeers() []string { return t.Agent.OnlinePeers() }

func (t Topology) Nodes() []string { return t.Agent.Nodes() }

func (t Topology) Owner(id media.LiveID) string {
	if s, ok := t.Lives.Get(id); ok && s.State.IsOpen() {
		return cmp.Or(s.Node, t.Agent.ID())
	}
	return ""
}

// Gateway picks the node that sends the restreams of the ingest node (owner): one that is outside
// the owner's private network. It keeps the current gateway if it can, and returns "" if no node is
// outside. settled is false if the choice may still change, because a reachable node has not
// reported its link to the owner yet.
func (t Topology) Gateway(owner, current string) (gateway string, settled bool) {
	all, _ := t.Statuses.Topology()
	i := slices.IndexFunc(all, func(v nodes.Vertex) bool { return v.ID == owner })
	if i < 0 || !t.Upgraded() {
		return current, true
	}
	settled = true
	for _, v := range all {
		// A node's location is known only if the node is reachable (it has a Connectivity) and has
		// reported its link to the owner. Otherwise it may be anywhere.
		isOutside, isLocationKnown := t.Statuses.Outside(v.ID, owner)
		isLocationKnown = isLocationKnown && v.Connectivity != nil
		isOutside = isOutside && isLocationKnown
		if v.Draining || v.ID == owner {
			continue
		}
		switch {
		// Keep the current gateway even while it is unreachable.
		case v.ID == current && (isOutside || !isLocationKnown):
			return current, true
		case isOutside:
			gateway = cmp.Or(gateway, v.ID)
		case !isLocationKnown && t.Agent.Alive(v.ID):
			settled = false
		}
	}
	return gateway, settled
}
