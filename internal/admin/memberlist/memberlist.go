// Package memberlist selects the members of the cluster that each feature works with, and describes
// them in that feature's own types.
package memberlist

import (
	"context"
	"slices"

	"shoal/cluster/agent"
	"shoal/cluster/members"
	"shoal/federation/search"
	"shoal/federation/webhooks"
	"shoal/firmware/update/rollout"
	"shoal/ingest/capture"
	"shoal/internal/network/nodes"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/replica"
)

// Lists answers from this node's view of the cluster. It is safe for concurrent use.
type Lists struct{ Agent *agent.Agent }

// ForCapture returns the nodes that can have capture devices, starting with this node.
func (l Lists) ForCapture() (list []capture.Node) {
	if l.Agent.Carries() { // this node serves media
		list = append(list, capture.Node{ID: l.Agent.ID(), Name: l.Agent.Name()})
	}
	// MediaNodes returns two lists: the online nodes and the offline ones.
	for _, m := range slices.Concat(l.Agent.MediaNodes()) {
		if m.ID != l.Agent.ID() {
			list = append(list, capture.Node{ID: m.ID, Name: m.Name})
		}
	}
	return list
}

// ForWebhooks lists the nodes whose outages webhooks report. It is empty for a single node.
func (l Lists) ForWebhooks(ctx context.Context) (list []webhooks.Node, err error) {
	if !l.Agent.Several() {
		return nil, nil
	}
	members, err := l.Agent.Members(ctx)
	for _, m := range members {
		if !m.Expected { // skip nodes that have never connected
			list = append(list, webhooks.Node{ID: m.ID, Name: m.Name, Online: l.Agent.Alive(m.ID)})
		}
	}
	return list, err
}

// ForReplicas lists the cluster's members for the replica manager.
func (l Lists) ForReplicas(ctx context.Context) (list []replica.Node, err error) {
	all, err := l.Agent.Members(ctx)
	for _, m := range all {
		list = append(list, replica.Node{ID: m.ID, Media: m.Role == members.Media, Draining: m.Draining})
	}
	return list, err
}

// ForRollouts lists the nodes that take part in an update. If the list of members is empty, as
// on a single node, it returns only this node.
func (l Lists) ForRollouts(ctx context.Context) ([]rollout.Member, error) {
	members, err := l.Agent.Members(ctx)
	if len(members) == 0 {
		return []rollout.Member{{ID: l.Agent.ID(), Name: l.Agent.Name()}}, err
	}
	all := make([]rollout.Member, len(members))
	for i, m := range members {
		all[i] = rollout.Member{ID: m.ID, Name: m.Name}
	}
	return all, nil
}

// ForSearch returns the members that can store the search index.
func (l Lists) ForSearch(ctx context.Context, statuses *nodes.Board) (list []search.Node, err error) {
	all, err := l.Agent.Members(ctx)
	for _, m := range all {
		if !m.Expected && m.Role != members.Witness { // Expected: has never connected
			list = append(list, search.Node{ID: m.ID, Name: statuses.NameOf(m.ID)})
		}
	}
	return list, err
}

// TrackerNode returns the node that runs the P2P tracker for the whole cluster. Nodes that see the
// same online members choose the same node.
func (l Lists) TrackerNode() string {
	if online := l.Agent.OnlineIDs(); len(online) > 0 {
		return rendezvous.Rank("tracker", online)[0]
	}
	return l.Agent.ID()
}
