package jobs

import (
	"context"
	"slices"
	"time"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/network/rendezvous"
	"shoal/internal/sys/retry"
)

// The leader assigns onAnyNode jobs through Raft, so nodes agree on the placement even if they
// disagree about which of them are reachable. A job stays where it is when a failed node returns.
const (
	// failoverDelay is how long a node must be unavailable before the leader moves its jobs.
	failoverDelay = 3 * time.Second
	// quorumTimeout is how long a node without quorum keeps running its onAnyNode jobs. It is
	// longer than a leader election, and bounds the time for which a partitioned node duplicates a
	// job.
	quorumTimeout = 10 * time.Second
)

// placement says on which node a job runs; see Spec.
type placement int

const (
	onAnyNode placement = iota
	onIngestNode
	onNamedNode
	outbound // on the ingest node, or on a gateway node that sends the stream out in its place
)

// nodeOf returns the node that should run a plan's jobs, or "".
func (s *Supervisor) nodeOf(p plan) string {
	switch p.placement {
	case onIngestNode:
		return s.cluster.IngestNode(p.Stream)
	case outbound:
		// The job exists on both the ingest node (r.owner) and the node that sends the stream out
		// (r.sender), so each of those two nodes returns its own ID.
		r := s.updateRoute(p)
		isIngestNode := r.owner == s.cluster.Self()
		// Without a broadcast, r.owner is "". The sender keeps the job, and all other nodes return "".
		isUnneededHere := r.owner == "" && r.sender != s.cluster.Self()
		if isIngestNode || isUnneededHere {
			return r.owner
		}
		return r.sender
	case onNamedNode:
		return p.pinnedNode
	}
	// The placement is onAnyNode, and p.Node is the node that the leader has assigned.
	if venue := s.venueOf(p); len(venue) > 0 && !slices.Contains(venue, p.Node) {
		// The job must run at the venue, but is not assigned there. The leader may be unreachable,
		// so all nodes pick the same one by rendezvous hashing.
		return rendezvous.Rank(string(p.Stream), venue)[0]
	}
	return p.Node
}

// venueOf returns the nodes at the venue if a plan's jobs connect to a host on the local network,
// or nil if they can run anywhere.
func (s *Supervisor) venueOf(p plan) []string {
	if !p.localHost || s.venueNodes == nil {
		return nil
	}
	return s.venueNodes()
}

// needsQuorum reports whether the leader moves a plan's jobs away from a node that is cut off.
func (s *Supervisor) needsQuorum(p plan) bool {
	return p.placement == onAnyNode && len(s.venueOf(p)) == 0
}

// reassignment moves a setting's jobs to another node.
type reassignment struct {
	streamconfig.Entry
	targetNode string
}

// reassignments returns the assignments that this node should propose, if it is the leader.
func (s *Supervisor) reassignments(plans []plan) (moves []reassignment) {
	previouslyUnavailable := s.unavailableSince
	s.unavailableSince = map[string]time.Time{}
	if len(plans) == 0 || !s.cluster.Leads() {
		return nil
	}
	reachable := s.cluster.Available()
	for _, p := range plans {
		if p.placement == outbound {
			if gateway, _ := s.wantedGateway(p); gateway != p.Node {
				moves = append(moves, reassignment{Entry: p.Entry, targetNode: gateway})
			}
		}
		// An onAnyNode job moves if it has no node, or if that has been unavailable for failoverDelay.
		allowed := s.allowedNodes(p, reachable)
		if p.placement != onAnyNode || len(allowed) == 0 || slices.Contains(allowed, p.Node) {
			continue
		}
		if p.Node != "" && s.trackUnavailable(p.Node, previouslyUnavailable) < failoverDelay {
			continue
		}
		moves = append(moves, reassignment{Entry: p.Entry, targetNode: s.chooseNode(p, allowed)})
	}
	return moves
}

// allowedNodes returns those of the reachable nodes on which a plan's jobs may run.
func (s *Supervisor) allowedNodes(p plan, reachable []string) []string {
	venue := s.venueOf(p)
	if len(venue) == 0 {
		return reachable
	}
	return slices.DeleteFunc(venue, func(id string) bool { return !slices.Contains(reachable, id) })
}

// trackUnavailable notes that a node is unavailable, and returns for how long it has been. previous is
// s.unavailableSince from the last round.
func (s *Supervisor) trackUnavailable(node string, previous map[string]time.Time) time.Duration {
	since, ok := previous[node]
	if !ok {
		since = time.Now()
	}
	s.unavailableSince[node] = since
	return time.Since(since)
}

// chooseNode prefers the stream's ingest node. Otherwise it chooses an available node by hashing the
// stream's ID.
func (s *Supervisor) chooseNode(p plan, available []string) string {
	if ingest := s.cluster.IngestNode(p.Stream); slices.Contains(available, ingest) {
		return ingest
	}
	return rendezvous.Rank(string(p.Stream), available)[0]
}

// assign proposes the reassignments through Raft.
func (s *Supervisor) assign(ctx context.Context, moves []reassignment) {
	// The final pause gives Run time to see the new assignments, so that an assignment is proposed
	// only once.
	pause := 2 * reconcileInterval
	for _, m := range moves {
		if err := s.store.Assign(ctx, m.Entry, m.targetNode); err != nil {
			if ctx.Err() == nil {
				s.log.Warn("failed to assign stream job", "job", m.Name, "stream", m.Stream, "error", err)
			}
			pause = failoverDelay
			break
		}
		s.log.Info("stream job assigned", "job", m.Name, "stream", m.Stream, "node", m.targetNode)
	}
	_ = retry.Sleep(ctx, pause)
}
