package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
)

// Server is a node in Raft's configuration.
type Server struct {
	ID    string
	Voter bool
}

// Membership operations.
const (
	opAdd      byte = 'a' // add as a non-voter
	opPromote  byte = 'p'
	opDemote   byte = 'd'
	opRemove   byte = 'r'
	opTransfer byte = 't' // transfer leadership to the node, which may be anyVoter
)

// anyVoter replaces the empty node ID of opTransfer, which a request cannot carry.
const anyVoter = "-"

// Servers returns the nodes in Raft's configuration, sorted by ID.
func (n *Node) Servers() []Server {
	var all []Server
	for _, s := range n.servers() {
		all = append(all, Server{string(s.ID), s.Suffrage == raft.Voter})
	}
	slices.SortFunc(all, func(a, b Server) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// Leader returns the leader's ID, or "" if no leader is known or this node has disconnected itself.
func (n *Node) Leader() string {
	if n.severed.Load() {
		return ""
	}
	if n.Leads() {
		return n.id // for a moment after an election, Raft's LeaderWithID does not name this node yet
	}
	_, id := n.raft.LeaderWithID()
	return string(id)
}

// Leads reports whether this node believes that it is the leader. Another node may already have
// taken over, so any work that must not happen twice has to go through the Raft log as a command.
func (n *Node) Leads() bool { return n.raft.State() == raft.Leader && !n.severed.Load() }

// Quorum reports whether this node is the leader or has recently heard from the leader.
func (n *Node) Quorum() bool {
	switch {
	case n.severed.Load():
		return false
	case n.raft.State() == raft.Leader:
		return true
	case n.Leader() == "":
		return false
	}
	return time.Since(n.raft.LastContact()) < 2*timeouts[n.timing].heartbeat
}

// Changed returns a channel that is closed at the next change of leader, peers or this node's role.
func (n *Node) Changed() <-chan struct{} {
	n.changedMu.Lock()
	defer n.changedMu.Unlock()
	return n.changed
}

// notifyChange wakes the callers of Changed.
func (n *Node) notifyChange() {
	n.changedMu.Lock()
	defer n.changedMu.Unlock()
	close(n.changed)
	n.changed = make(chan struct{})
}

// observe starts a goroutine that watches Raft, and failures of the log and the database, until the
// node closes.
func (n *Node) observe() {
	observations := make(chan raft.Observation, 16)
	const blockRaftIfFull = false
	o := raft.NewObserver(observations, blockRaftIfFull, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation, raft.PeerObservation:
			return true
		}
		return false
	})
	n.raft.RegisterObserver(o)
	n.observers.Go(func() {
		defer n.raft.DeregisterObserver(o)
		logFailed, machineFailed := n.logFailed, n.machine.Failed()
		for {
			select {
			case <-observations:
				n.checkMembership()
				n.notifyChange()
			case <-logFailed:
				logFailed = nil // the channel stays closed, so stop selecting it
				n.updateIsolation()
			case <-machineFailed:
				machineFailed = nil
				n.updateIsolation()
			case <-n.stop:
				return
			}
		}
	})
}

// checkMembership records whether this node is still a member. A node learns of its removal here
// only if it was reachable at the time. Otherwise its peers just reject its connections.
func (n *Node) checkMembership() {
	if n.link == nil {
		return
	}
	servers := n.servers()
	isMember := slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == n.id })
	isUnlisted := len(servers) > 0 && !isMember
	// Raft also shuts itself down when it commits its own removal as the leader.
	removed := isUnlisted || n.raft.State() == raft.Shutdown && !n.closing()
	// Ignore an apparent removal if the node has never been a member. A joining node may receive a
	// snapshot that predates its admission, and the entry that adds it follows soon.
	if removed && !n.wasMember.Load() {
		return
	}
	if isMember {
		n.wasMember.Store(true)
	}
	if n.removed.Swap(removed) == removed {
		return
	}
	if removed {
		n.log.Warn("this node was removed from the cluster; empty its data directory to reuse it", "node", n.id)
		return
	}
	n.log.Info("this node is a cluster member", "node", n.id)
}

// AddNonvoter adds a node that receives the log but does not vote.
//
// Like the other membership changes, AddNonvoter can be called on any node. It forwards the change
// to the leader and returns the errors of state.Proposer. A change that is already in effect is not
// an error.
func (n *Node) AddNonvoter(ctx context.Context, id string) error {
	return n.requestMembershipChange(ctx, opAdd, id)
}

// Promote makes a node a voter. Unlike the forced promotion of Config.Promote, it needs a quorum.
func (n *Node) Promote(ctx context.Context, id string) error {
	return n.requestMembershipChange(ctx, opPromote, id)
}

// Demote makes a node a non-voter.
func (n *Node) Demote(ctx context.Context, id string) error {
	return n.requestMembershipChange(ctx, opDemote, id)
}

// Remove removes a node from Raft's configuration.
func (n *Node) Remove(ctx context.Context, id string) error {
	return n.requestMembershipChange(ctx, opRemove, id)
}

// TransferLeadership hands leadership to the given voter, or to the most up-to-date voter if the ID
// is "".
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	if to == "" {
		to = anyVoter
	}
	return n.requestMembershipChange(ctx, opTransfer, to)
}

// requestMembershipChange carries out a membership operation on the leader, retrying while the
// leader is unavailable.
func (n *Node) requestMembershipChange(ctx context.Context, op byte, id string) error {
	return n.withStallTimeout(ctx, func(ctx context.Context) error { return n.retryMembershipChange(ctx, op, id) })
}

// retryMembershipChange is the retry loop of a membership operation. It applies the operation here
// if this node leads, and otherwise sends it to the leader.
func (n *Node) retryMembershipChange(ctx context.Context, op byte, id string) error {
	for {
		var err error
		switch leader := n.Leader(); leader {
		case "":
			err = unavailable(errNoLeader)
		case n.id:
			err = n.applyMembershipChange(ctx, op, id)
		default:
			_, err = n.request(ctx, leader, []byte{requestServer, op}, []byte(id))
		}
		// Only ErrUnavailable guarantees that the change was not made, and so allows a retry.
		if !errors.Is(err, state.ErrUnavailable) {
			return err
		}
		if n.Err() != nil || ctx.Err() != nil || n.closing() {
			return err
		}
		n.waitBeforeRetry(ctx)
	}
}

// applyMembershipChange carries out a membership operation. This node must be the leader.
func (n *Node) applyMembershipChange(ctx context.Context, op byte, id string) error {
	if n.raft.State() != raft.Leader {
		return unavailable(raft.ErrNotLeader)
	}
	address := raft.ServerAddress(id) // nodes are addressed by their IDs
	const anyIndex = 0                // apply the change even if the configuration has changed meanwhile
	err := n.awaitFuture(ctx, func(timeout time.Duration) raft.Future {
		switch op {
		case opAdd:
			return n.raft.AddNonvoter(raft.ServerID(id), address, anyIndex, timeout)
		case opPromote:
			return n.raft.AddVoter(raft.ServerID(id), address, anyIndex, timeout)
		case opDemote:
			return n.raft.DemoteVoter(raft.ServerID(id), anyIndex, timeout)
		case opRemove:
			return n.raft.RemoveServer(raft.ServerID(id), anyIndex, timeout)
		case opTransfer:
			if id == anyVoter {
				return n.raft.LeadershipTransfer()
			}
			return n.raft.LeadershipTransferToServer(raft.ServerID(id), address)
		}
		return failedFuture{fmt.Errorf("membership change %q is not supported by this version of Shoal", op)}
	})
	switch {
	case err == nil:
		return nil
	case notApplied(err), errors.Is(err, errClosing):
		return unavailable(err)
	}
	return unknownOutcome(err)
}

// failedFuture is a raft.Future that has already failed.
type failedFuture struct{ err error }

// Error implements raft.Future.
func (f failedFuture) Error() error { return f.err }

// Generation returns this node's cluster generation. The number increases with each forced promotion
// (Config.Promote) or restore from a backup, so that nodes from before that event can be rejected.
func (n *Node) Generation() uint64 { return n.generation }

// Compare makes every node compare its state's checksum with this node's. A node whose state
// differs stops accepting changes and reports the error. Compare must be called on the leader.
func (n *Node) Compare(ctx context.Context) error {
	c, err := n.machine.CheckCommand(ctx)
	if err != nil {
		return err
	}
	_, err = n.Propose(ctx, c)
	return err
}
