package jobs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// An outbound job sends a stream out of the cluster. If the ingest node is behind NAT, the leader
// assigns a gateway: a node on the other side of the uplink, which receives the stream anyway. The
// job exists on both nodes, and stands by on the one that is not the sender.
//
// Two rules keep both nodes from sending at once. A node starts only after its peers have reported
// that they are not sending. And nodes that cannot reach each other rely on a lease, which needs no
// quorum.
const (
	// leaseDuration is how long a gateway remains the sender after its last contact with the ingest
	// node during a broadcast. The ingest node waits leaseMargin longer before it takes over.
	leaseDuration = 10 * time.Minute
	leaseMargin   = 3 * time.Minute // the gateway may see a broadcast end after a safety delay
	// assignmentTimeout is how long a job waits for the leader to assign an expected gateway.
	assignmentTimeout = 5 * time.Second
	// localityInterval is how often a job that stands by calls Spec.Local again.
	localityInterval = 30 * time.Second
)

// Topology describes where the nodes are, for placing outbound jobs.
type Topology interface {
	// Owner is like Cluster.IngestNode, but ignores a node that stands in for an unreachable one.
	Owner(media.LiveID) string
	// Gateway returns the gateway for an ingest node, or "" if it needs none. It prefers the
	// current gateway. The choice is not settled while a node that has just connected has not
	// reported its links.
	Gateway(owner, current string) (gateway string, settled bool)
	// OnlinePeers returns the other media nodes that are reachable.
	OnlinePeers() []string
	// Nodes returns the other media nodes that are not draining, reachable or not.
	Nodes() []string
}

// route is this node's view of who sends a stream.
type route struct {
	owner   string // the ingest node; "" if there is no broadcast
	gateway string
	sender  string    // the owner, the gateway or ""
	renewed time.Time // the start of the gateway's lease
	revoked bool      // a user has removed, drained or overridden the unreachable gateway
}

// updateRoute recomputes a plan's route. Only Run's goroutine calls it.
func (s *Supervisor) updateRoute(p plan) route {
	id, self := jobID{stream: p.Stream, name: p.Name}, s.cluster.Self()
	owner, online, undrained := s.topology.Owner(p.Stream), append(s.topology.OnlinePeers(), self), s.topology.Nodes()
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.routes[id]
	r.owner = owner
	// Adopt the leader's assignment (p.Node), unless the old gateway is unreachable and still has
	// its lease. That gateway cannot know that it has been replaced, and may still be sending.
	if r.gateway == "" || slices.Contains(online, r.gateway) || s.leaseExpired(r) {
		r.gateway = p.Node
	}
	// A revocation lasts only while the gateway is unreachable. A lost gateway that is no longer
	// in undrained has been removed or drained, which revokes its lease too.
	isLost := r.gateway != "" && !slices.Contains(online, r.gateway)
	r.revoked = isLost && (r.revoked || !slices.Contains(undrained, r.gateway))
	// The lease is renewed whenever both the ingest node and the gateway are reachable.
	if slices.Contains(online, r.owner) && slices.Contains(online, r.gateway) {
		r.renewed = time.Now()
	}
	// The gateway sends, except in three cases in which the ingest node does.
	r.sender = r.gateway
	switch {
	case r.gateway == "", // there is no gateway
		r.gateway == self && time.Since(r.renewed) > leaseDuration, // this node's own lease has run out
		isLost && s.leaseExpired(r):                                // the lost gateway's lease has run out, with leaseMargin to spare
		r.sender = r.owner
	}
	s.routes[id] = r
	return r
}

// TakeOver makes this node send a setting's outbound jobs until their gateway is reachable again,
// without waiting for its lease. It needs no quorum. It returns false unless this is the ingest node
// and the gateway is unreachable.
func (s *Supervisor) TakeOver(stream media.LiveID, name string) bool {
	id := jobID{stream: stream, name: name}
	if !s.canTakeOver(s.route(id)) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.routes[id]
	r.revoked = true
	s.routes[id] = r
	return true
}

func (s *Supervisor) canTakeOver(r route) bool {
	return r.gateway != "" && r.owner == s.cluster.Self() && !s.reaches(r.gateway)
}

// leaseExpired reports whether an unreachable gateway can be assumed to have stopped sending. Its
// lease may have been renewed just before this node restarted, so the wait also counts from then.
func (s *Supervisor) leaseExpired(r route) bool {
	return r.revoked || min(time.Since(r.renewed), time.Since(s.startedAt)) > leaseDuration+leaseMargin
}

// pruneRoutes forgets the expired routes of removed settings. The caller must hold s.mu.
func (s *Supervisor) pruneRoutes() {
	maps.DeleteFunc(s.routes, func(id jobID, r route) bool {
		return s.leaseExpired(r) && !slices.ContainsFunc(s.plans, func(p plan) bool { return p.Stream == id.stream && p.Name == id.name })
	})
}

func (s *Supervisor) route(id jobID) route {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.routes[jobID{stream: id.stream, name: id.name}]
}

func (s *Supervisor) reaches(node string) bool {
	return node == s.cluster.Self() || slices.Contains(s.topology.OnlinePeers(), node)
}

// wantedGateway returns the gateway that the leader should assign. If there is no reachable ingest
// node, it keeps the current assignment.
func (s *Supervisor) wantedGateway(p plan) (gateway string, settled bool) {
	if owner := s.topology.Owner(p.Stream); s.reaches(owner) {
		return s.topology.Gateway(owner, p.Node)
	}
	return p.Node, true
}

// runOutbound calls work whenever it is this node's turn to send, until ctx ends.
func (s *Supervisor) runOutbound(ctx context.Context, id jobID, j *Job, isLocal func(context.Context) bool, work func(context.Context)) {
	s.awaitAssignment(ctx, id)
	for self := s.cluster.Self(); ctx.Err() == nil; {
		r := s.route(id)
		// A local job has its target on the ingest node's own network, so that node sends it even
		// if there is a gateway.
		local := r.owner == self && isLocal(ctx)
		hasTurn := func() bool {
			latest := s.route(id)
			if local {
				latest.sender = latest.owner
			}
			// Without a sender, the broadcast is over and reconcile cancels the job with its cause.
			return latest.sender == self || latest.sender == ""
		}
		if !hasTurn() {
			j.setStandby(true)
			since := time.Now()
			waitUntil(ctx, func() bool { return hasTurn() || time.Since(since) > localityInterval })
			continue
		}
		j.setStandby(false)
		turn, endTurn := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() {
			waitUntil(turn, func() bool { return !hasTurn() })
			endTurn()
		})
		s.awaitPeers(turn, id, j, local)
		work(turn)
		watcher.Wait()
	}
}

// awaitAssignment keeps the ingest node from starting a job that it would have to hand over at once.
func (s *Supervisor) awaitAssignment(ctx context.Context, id jobID) {
	ctx, cancel := context.WithTimeout(ctx, assignmentTimeout)
	defer cancel()
	waitUntil(ctx, func() bool {
		p := s.plan(id.stream, id.name)
		gateway, settled := s.wantedGateway(p)
		return settled && gateway == p.Node
	})
}

// awaitPeers returns once no peer claims the job. A gateway also needs the ingest node to report
// that it stands by, because only that node knows whether the job is local.
func (s *Supervisor) awaitPeers(ctx context.Context, id jobID, j *Job, local bool) {
	backoff := retry.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
	for ctx.Err() == nil {
		owner := s.route(id).owner
		forbidsStart := func(peer string) bool { return s.peerForbidsStart(ctx, id, peer, owner, local) }
		switch peers := s.topology.OnlinePeers(); {
		case owner == "":
			j.Waiting()
		case owner != s.cluster.Self() && !slices.Contains(peers, owner):
			j.setStatus(Offline, nil)
		default:
			j.setStatus(Starting, nil)
			if !slices.ContainsFunc(peers, forbidsStart) {
				return
			}
		}
		_ = backoff.Wait(ctx)
	}
}

// peerForbidsStart reports whether a peer's status forbids this node to start sending. owner is the
// ingest node. local means that this is the ingest node, and that the target is on its own network.
func (s *Supervisor) peerForbidsStart(ctx context.Context, id jobID, peer, owner string, local bool) bool {
	all, _ := s.remoteStatus(ctx, peer, statusRequest{Stream: id.stream, Name: id.name})
	status, exists := all[id.part]
	if local {
		// The gateway's job waits in awaitPeers for as long as the job is local, and so does not
		// stand by. Only a peer that really sends counts.
		return status.State == Running
	}
	// A peer that has the job must report that it stands by. The ingest node must do so even if it
	// has not created the job yet, or did not answer.
	return (exists || peer == owner) && !status.Standby
}

func waitUntil(ctx context.Context, done func() bool) {
	for ctx.Err() == nil && !done() {
		_ = retry.Sleep(ctx, reconcileInterval)
	}
}

// outboundStatus combines the gateway's status with that of the jobs that the ingest node runs.
func (s *Supervisor) outboundStatus(ctx context.Context, p plan) []Status {
	r := s.route(jobID{stream: p.Stream, name: p.Name})
	// Without a broadcast, there is no need to ask an unreachable gateway.
	if r.owner == "" && !s.reaches(r.sender) {
		r.sender = ""
	}
	all := s.sendersStatus(ctx, p, r)
	for i, status := range all {
		// Without a broadcast, a job that is not sending is only waiting. During a broadcast, the
		// reason "gateway" marks a job that this node could take over from its unreachable gateway.
		if r.owner == "" && status.State != Running {
			all[i] = Status{Part: status.Part, State: Waiting}
		} else if status.State == Offline && s.canTakeOver(r) {
			all[i].Reason, all[i].Error = "gateway", "the node that sends this target is unreachable"
		}
	}
	return all
}

// sendersStatus returns each job's status on the route's sender, or on the ingest node if the job does
// not stand by there.
func (s *Supervisor) sendersStatus(ctx context.Context, p plan, r route) []Status {
	all := s.statusOn(ctx, p, r.sender)
	if r.owner == r.sender || !s.reaches(r.owner) {
		return all
	}
	for i, status := range s.statusOn(ctx, p, r.owner) {
		if !status.Standby {
			all[i] = status
		}
	}
	return all
}
