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
	replicas    []Replica            // the replicas on nodes that the replicated state lists ("registered")
	bucket      *Replica             // the bucket's replica, or nil
	hasFiles    bool                 // this node has files of the recording
	comparedAt  map[string]time.Time // Replica.At of each remote replica already compared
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
	// sourceNodes lists the registered holders for actionSync and actionFetch, best first and the
	// bucket last.
	sourceNodes []string
	keep        []string // actionRemove: holders whose replicas remain
}

// plan chooses this node's next step. It is deterministic, so nodes with the same knowledge agree.
func (in *planInput) plan() step {
	s := step{session: in.session}
	selfNode := in.node(in.self)
	if selfNode == nil || !selfNode.Media {
		return s
	}
	localReplica := in.replicaOn(in.self)
	for i := range in.replicas {
		s.bytes = max(s.bytes, in.replicas[i].Bytes)
	}
	s.missingReplicas = max(0, in.targetCount-in.completeCount())
	s.sourceNodes = in.sources()
	if in.archived() && (localReplica == nil || !localReplica.Complete) {
		s.sourceNodes = append(s.sourceNodes, ArchiveNodeID)
	}
	switch {
	case localReplica != nil && !in.hasFiles:
		s.action = actionUnregister
	case in.hasFiles && in.needsSync(localReplica):
		s.action = actionSync
	case in.hasFiles:
		in.planRemoval(&s)
	// This node has no files, but is a public server that needs every recording.
	case in.mustHold() && len(s.sourceNodes) > 0:
		s.action = actionFetch
	// There are too few replicas. Note the nodes that rank before this one, which get the first
	// chance to fetch.
	case s.missingReplicas > 0 && len(s.sourceNodes) > 0 && !selfNode.Draining:
		s.action = actionFetch
		s.preferredNodes = in.preferredFetchers()
	}
	return s
}

// completeCount returns the number of complete replicas that count toward the target, including the
// bucket's.
func (in *planInput) completeCount() int {
	count := 0
	for _, replica := range in.replicas {
		if n := in.node(replica.Node); n != nil && n.countsTowardTarget() && replica.Complete {
			count++
		}
	}
	if in.archived() {
		count++
	}
	return count
}

// needsSync reports whether this node's files are not registered yet (localReplica is nil), or may
// lack segments that another replica has.
func (in *planInput) needsSync(localReplica *Replica) bool {
	if localReplica == nil {
		return true
	}
	if in.node(in.self).Draining {
		return false // a node that is leaving the cluster fetches nothing
	}
	return !localReplica.Complete || in.hasNewerReplica(localReplica)
}

// preferredFetchers returns the nodes that could fetch the recording and rank before this node.
func (in *planInput) preferredFetchers() (nodes []string) {
	couldFetch := func(n *nodeStatus) bool {
		replica := in.replicaOn(n.ID)
		return n.alive && n.countsTowardTarget() && (replica == nil || !replica.Complete)
	}
	for _, n := range in.ranked(couldFetch) {
		if n == in.self {
			break
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// mustHold reports whether this node needs a replica no matter how many other replicas exist. That
// applies to a public server, which must play every recording while the venue's nodes are off,
// unless it is draining or the bucket has the recording.
//
// Such a node only keeps its replica, and gets no better place from ranked. All nodes must compute
// the same ranking, or two of them could each remove their replica in favor of the other's.
func (in *planInput) mustHold() bool {
	self := in.node(in.self)
	return self.publicServer && !self.Draining && !in.archived()
}

// archived reports whether the bucket has a complete replica.
func (in *planInput) archived() bool { return in.bucket != nil && in.bucket.Complete }

func (in *planInput) node(id string) *nodeStatus {
	for i := range in.nodes {
		if in.nodes[i].ID == id {
			return &in.nodes[i]
		}
	}
	return nil
}

// replicaOn returns a node's replica, or nil.
func (in *planInput) replicaOn(node string) *Replica {
	for i := range in.replicas {
		if in.replicas[i].Node == node {
			return &in.replicas[i]
		}
	}
	return nil
}

// sources returns the other reachable nodes that have a replica. Nodes with complete replicas come
// first, and larger replicas come before smaller ones.
func (in *planInput) sources() []string {
	var all []Replica
	for _, replica := range in.replicas {
		if n := in.node(replica.Node); n != nil && n.alive && replica.Node != in.self {
			all = append(all, replica)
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
	for _, replica := range all {
		ids = append(ids, replica.Node)
	}
	return ids
}

// hasNewerReplica reports whether the local replica must be compared with the replica of another
// reachable node. That is the case if the other replica is newer and has not been compared yet. A
// larger replica also counts, because its node may have been offline when this node's replica was
// registered.
func (in *planInput) hasNewerReplica(localReplica *Replica) bool {
	return slices.ContainsFunc(in.replicas, func(other Replica) bool {
		n := in.node(other.Node)
		if n == nil || !n.alive || other.Node == in.self {
			return false
		}
		mayHaveMore := other.At.After(localReplica.At) || other.Bytes > localReplica.Bytes
		return mayHaveMore && !in.comparedAt[other.Node].Equal(other.At)
	})
}

// planRemoval sets s to remove the local replica if it is not needed.
func (in *planInput) planRemoval(s *step) {
	holders := in.ranked(func(n *nodeStatus) bool {
		replica := in.replicaOn(n.ID)
		return n.alive && n.countsTowardTarget() && replica != nil && replica.Complete
	})
	keepCount := in.targetCount
	if in.archived() {
		keepCount = max(1, keepCount-1) // the bucket counts, but one replica always stays on a node
	}
	// The first keepCount holders keep their replicas, and the others remove theirs.
	if in.mustHold() || len(holders) <= keepCount || !slices.Contains(holders[keepCount:], in.self) {
		return
	}
	s.action, s.keep = actionRemove, slices.Clone(holders[:keepCount])
	if in.archived() {
		s.keep = append(s.keep, ArchiveNodeID)
	}
}

// ranked returns the nodes that match the predicate, in order of preference for this recording.
func (in *planInput) ranked(include func(*nodeStatus) bool) []string {
	var all []string
	for i := range in.nodes {
		if n := &in.nodes[i]; include(n) {
			all = append(all, n.ID)
		}
	}
	return rendezvous.Rank(in.session, all)
}
