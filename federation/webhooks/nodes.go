package webhooks

import (
	"context"
	"slices"
	"time"
)

// lostTimeout is how long a node must be unreachable before it counts as lost. A normal restart
// takes less time.
const lostTimeout = 20 * time.Second

// Node is a member of the cluster.
type Node struct {
	ID, Name string
	Online   bool
}

// nodeWatcher runs on the leader and records which nodes are lost.
type nodeWatcher struct {
	store *Store
	nodes func(context.Context) ([]Node, error)

	subscribed   bool                 // some webhook subscribes to NodeLost
	lost         []string             // IDs of the nodes that the replicated state records as lost
	offlineSince map[string]time.Time // when each offline node was first seen offline, by ID
}

// load reads the watcher's part of the replicated state.
func (w *nodeWatcher) load(ctx context.Context) (err error) {
	if w.subscribed, err = w.store.hasSubscriber(ctx, NodeLost); err != nil {
		return err
	}
	w.lost, err = query(ctx, w.store, scanString, `SELECT id FROM webhook_lost_node`)
	return err
}

// isActive reports whether check has anything to do.
func (w *nodeWatcher) isActive() bool { return w.subscribed || len(w.lost) > 0 }

// check records the nodes that have been offline for lostTimeout as lost, and clears the record of
// a node once it is back or has left the cluster.
func (w *nodeWatcher) check(ctx context.Context, now time.Time) (err error) {
	var nodes []Node
	if w.subscribed {
		if nodes, err = w.nodes(ctx); err != nil {
			return err
		}
	}
	var changes []setNodeState
	offlineSince := map[string]time.Time{}
	for _, n := range nodes {
		if n.Online {
			continue
		}
		since, ok := w.offlineSince[n.ID]
		if !ok {
			since = now
		}
		offlineSince[n.ID] = since
		if now.Sub(since) >= lostTimeout && !slices.Contains(w.lost, n.ID) {
			changes = append(changes, setNodeState{ID: n.ID, Name: n.Name, Lost: true})
		}
	}
	w.offlineSince = offlineSince
	for _, id := range w.lost {
		if _, ok := offlineSince[id]; !ok {
			changes = append(changes, setNodeState{ID: id, Lost: false})
		}
	}
	for _, c := range changes {
		if err := w.store.propose(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
