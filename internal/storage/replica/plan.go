package replica

import (
	"cmp"
	"slices"
	"time"

	"shoal/internal/network/rendezvous"
)

// nodeStatus is a member and its liveness.
type nodeStatus struct {
	Node
	alive         bool
	recentlyAlive bool // alive now or within offlineGrace, so it may just be restarting
}

// countsTowardTarget reports whether a replica on this node counts toward the configured number of
// replicas.
func (s *nodeStatus) countsTowardTarget() bool { return s.Media && !s.Draining && s.recentlyAlive }

// planInput holds everything that this node knows about a recording and its possible holders. Its
// plan method decides whether this node must fetch, complete or remove a replica.
type planInput struct {
	self        string
	targetCount int
	nodes       []nodeStatus
	session     string
	replicas    []Replica            // replicas on nodes
	bucket      *Replica             // the bucket's replica, or nil
	hasFiles    bool                 // this node has files of the recording
	compared    map[string]time.Time // Replica.At of each remote replica already compared
}

// action is the action that a node takes for a recording.
type action uint8

const (
	actionNone action = iota
	// actionUnregister removes this node's replica from the replicated state, because its files are
	// missing.
	actionUnregister
	// actionSync compares the local replica with the other replicas, completes it and registers it.
	actionSync
	// actionFetch creates a replica on this node, because there are too few replicas. It is skipped
	// if enough nodes in step.preferredNodes can store the recording.
	actionFetch
	// actionRemove removes the local replica, because there are too many replicas. The replicas in
	// step.keep are verified first.
	actionRemove
)

// step is the next action for a recording.
type step struct {
	session         string
	action          action
	missingReplicas int      // number of replicas below the target
	bytes           int64    // size of the largest replica
	preferredNodes  []string // actionFetch: nodes that rank before this one
	from            []string // actionSync, actionFetch: registered holders, best first, the bucket last
	keep            []string // actionRemove: holders whose replicas remain
}

// plan chooses this node's next step. It is deterministic, so nodes with the same knowledge agree.
func (v *planInput) plan() step {
	s := step{session: v.session}
	me := v.node(v.self)
	if me == nil || !me.Media {
		return s
	}
	own := v.replicaOn(v.self)
	completeCount := 0
	for i := range v.replicas {
		s.bytes = max(s.bytes, v.replicas[i].Bytes)
		if n := v.node(v.replicas[i].Node); n != nil && n.countsTowardTarget() && v.replicas[i].Complete {
			completeCount++
		}
	}
	if v.archived() {
		completeCount++
	}
	s.missingReplicas = max(0, v.targetCount-completeCount)
	s.from = v.sources()
	if v.archived() && (own == nil || !own.Complete) {
		s.from = append(s.from, Archive)
	}
	switch {
	case own != nil && !v.hasFiles:
		s.action = actionUnregister
	case v.hasFiles && (own == nil || !me.Draining && (!own.Complete || v.hasNewerReplica(own))):
		s.action = actionSync
	case v.hasFiles:
		v.planRemoval(&s)
	case s.missingReplicas > 0 && len(s.from) > 0 && !me.Draining:
		s.action = actionFetch
		for _, n := range v.ranked(func(n *nodeStatus) bool {
			o := v.replicaOn(n.ID)
			return n.alive && n.countsTowardTarget() && (o == nil || !o.Complete)
		}) {
			if n == v.self {
				break
			}
			s.preferredNodes = append(s.preferredNodes, n)
		}
	}
	return s
}

// archived reports whether the bucket has a complete replica.
func (v *planInput) archived() bool { return v.bucket != nil && v.bucket.Complete }

func (v *planInput) node(id string) *nodeStatus {
	for i := range v.nodes {
		if v.nodes[i].ID == id {
			return &v.nodes[i]
		}
	}
	return nil
}

// replicaOn returns a node's replica, or nil.
func (v *planInput) replicaOn(node string) *Replica {
	for i := range v.replicas {
		if v.replicas[i].Node == node {
			return &v.replicas[i]
		}
	}
	return nil
}

// sources returns the other reachable nodes that have a replica. Nodes with complete replicas come
// first, and larger replicas come before smaller ones.
func (v *planInput) sources() []string {
	var all []Replica
	for _, c := range v.replicas {
		if n := v.node(c.Node); n != nil && n.alive && c.Node != v.self {
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b Replica) int {
		switch {
		case a.Complete != b.Complete && a.Complete:
			return -1
		case a.Complete != b.Complete:
			return 1
		}
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Node, b.Node))
	})
	var ids []string
	for _, c := range all {
		ids = append(ids, c.Node)
	}
	return ids
}

// hasNewerReplica reports whether the local replica must be compared with the replica of another
// reachable node. That is the case if the other replica is newer and has not been compared yet. A
// larger replica also counts, because its node may have been offline when this node's replica was
// registered.
func (v *planInput) hasNewerReplica(own *Replica) bool {
	return slices.ContainsFunc(v.replicas, func(c Replica) bool {
		n := v.node(c.Node)
		return n != nil && n.alive && c.Node != v.self && (c.At.After(own.At) || c.Bytes > own.Bytes) && !v.compared[c.Node].Equal(c.At)
	})
}

// planRemoval sets s to remove the local replica if it is not needed.
func (v *planInput) planRemoval(s *step) {
	holders := v.ranked(func(n *nodeStatus) bool {
		c := v.replicaOn(n.ID)
		return n.alive && n.countsTowardTarget() && c != nil && c.Complete
	})
	want := v.targetCount
	if v.archived() {
		want = max(1, want-1) // the bucket counts, but one replica always stays on a node
	}
	if len(holders) <= want || !slices.Contains(holders[want:], v.self) {
		return
	}
	s.action, s.keep = actionRemove, slices.Clone(holders[:want])
	if v.archived() {
		s.keep = append(s.keep, Archive)
	}
}

// ranked returns the nodes that match the predicate, in order of preference for this recording.
func (v *planInput) ranked(f func(*nodeStatus) bool) []string {
	var all []string
	for i := range v.nodes {
		if n := &v.nodes[i]; f(n) {
			all = append(all, n.ID)
		}
	}
	return rendezvous.Rank(v.session, all)
}
