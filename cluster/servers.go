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

// Server is a node as raft counts it.
type Server struct {
	ID    string
	Voter bool
}

// What can be done to a server.
const (
	doAdd      byte = 'a' // as one without a vote
	doPromote  byte = 'p'
	doDemote   byte = 'd'
	doRemove   byte = 'r'
	doTransfer byte = 't' // leadership, to the node, or to "-", anybody
)

// Servers lists the nodes that raft counts, by ID.
func (n *Node) Servers() []Server {
	var all []Server
	for _, s := range n.servers() {
		all = append(all, Server{string(s.ID), s.Suffrage == raft.Voter})
	}
	slices.SortFunc(all, func(a, b Server) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// Leader is the ID of the node that leads, "" if this node knows of none. A node that has cut itself off knows of none.
func (n *Node) Leader() string {
	if n.severed.Load() {
		return ""
	}
	_, id := n.raft.LeaderWithID()
	return string(id)
}

// Leads says whether this node leads, as far as it knows: another may lead already. What must not be done twice has to be
// a command.
func (n *Node) Leads() bool { return n.raft.State() == raft.Leader && !n.severed.Load() }

// Quorum says whether this node has been in touch with a majority just now: it leads, or its leader has been heard.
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

// Changed is closed when the leader changes, or this node's part.
func (n *Node) Changed() <-chan struct{} {
	n.changedMu.Lock()
	defer n.changedMu.Unlock()
	return n.changed
}

// noteChange wakes whoever waits for Changed.
func (n *Node) noteChange() {
	n.changedMu.Lock()
	defer n.changedMu.Unlock()
	close(n.changed)
	n.changed = make(chan struct{})
}

// observe follows raft until the node closes.
func (n *Node) observe() {
	seen := make(chan raft.Observation, 16)
	o := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation, raft.PeerObservation:
			return true
		}
		return false
	})
	n.raft.RegisterObserver(o)
	n.observers.Go(func() {
		defer n.raft.DeregisterObserver(o)
		broken, failed := n.broken, n.machine.Failed()
		for {
			select {
			case <-seen:
				n.lookAtServers()
				n.noteChange()
			case <-broken:
				broken = nil
				n.cutOff()
			case <-failed:
				failed = nil
				n.cutOff()
			case <-n.stop:
				return
			}
		}
	})
}

// lookAtServers notes whether this node is still part of the cluster. The others tell one that they remove, if it can hear
// them; one that cannot is refused by them, and never learns it here.
func (n *Node) lookAtServers() {
	if n.link == nil {
		return
	}
	all := n.servers()
	in := slices.ContainsFunc(all, func(s raft.Server) bool { return string(s.ID) == n.id })
	gone := len(all) > 0 && !in || n.raft.State() == raft.Shutdown && !n.closing()
	// One that joins may get a copy of the state from before it was let in, but not without hearing of itself soon after.
	if gone && !n.member.Load() {
		return
	}
	if in {
		n.member.Store(true)
	}
	if n.removed.Swap(gone) == gone {
		return
	}
	if gone {
		n.log.Warn("this node was removed from the cluster; empty its data directory to reuse it", "node", n.id)
		return
	}
	n.log.Info("this node is a cluster member", "node", n.id)
}

// AddNonvoter makes raft send a node everything, without giving it a vote. All of these go to the leader, whichever node is
// asked; errors are those of state.Proposer. What is so already is no mistake.
func (n *Node) AddNonvoter(ctx context.Context, id string) error { return n.server(ctx, doAdd, id) }

// Promote gives a node a vote.
func (n *Node) Promote(ctx context.Context, id string) error { return n.server(ctx, doPromote, id) }

// Demote takes a node's vote.
func (n *Node) Demote(ctx context.Context, id string) error { return n.server(ctx, doDemote, id) }

// Remove takes a node out.
func (n *Node) Remove(ctx context.Context, id string) error { return n.server(ctx, doRemove, id) }

// TransferLeadership gives leadership to another voter: the one that is named, or whichever is furthest for "".
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	if to == "" {
		to = "-"
	}
	return n.server(ctx, doTransfer, to)
}

// server has something done where the leader is.
func (n *Node) server(ctx context.Context, what byte, id string) error {
	return n.withPatience(ctx, func(ctx context.Context) error { return n.serverAtLeader(ctx, what, id) })
}

func (n *Node) serverAtLeader(ctx context.Context, what byte, id string) error {
	for {
		var err error
		switch leader := n.Leader(); leader {
		case "":
			err = unavailable(errNoLeader)
		case n.id:
			err = n.changeServer(ctx, what, id)
		default:
			_, err = n.ask(ctx, leader, []byte{askServer, what}, []byte(id))
		}
		if err == nil || !errors.Is(err, state.ErrUnavailable) || n.Err() != nil || ctx.Err() != nil || n.closing() {
			return err
		}
		n.pause(ctx)
	}
}

// changeServer does it on the node that leads.
func (n *Node) changeServer(ctx context.Context, what byte, id string) error {
	if n.raft.State() != raft.Leader {
		return unavailable(raft.ErrNotLeader)
	}
	at := raft.ServerAddress(id)
	err := n.await(ctx, func(wait time.Duration) raft.Future {
		switch what {
		case doAdd:
			return n.raft.AddNonvoter(raft.ServerID(id), at, 0, wait)
		case doPromote:
			return n.raft.AddVoter(raft.ServerID(id), at, 0, wait)
		case doDemote:
			return n.raft.DemoteVoter(raft.ServerID(id), 0, wait)
		case doRemove:
			return n.raft.RemoveServer(raft.ServerID(id), 0, wait)
		case doTransfer:
			if id == "-" {
				return n.raft.LeadershipTransfer()
			}
			return n.raft.LeadershipTransferToServer(raft.ServerID(id), at)
		}
		return refusedFuture{fmt.Errorf("membership change %q is not supported by this version of Shoal", what)}
	})
	switch {
	case err == nil:
		return nil
	case notApplied(err), errors.Is(err, errClosing):
		return unavailable(err)
	}
	return unknown(err)
}

// refusedFuture is one of raft's that has failed.
type refusedFuture struct{ err error }

// Error implements raft.Future.
func (f refusedFuture) Error() error { return f.err }

// Generation is that of the cluster, as this node knows it: see Config.Promote.
func (n *Node) Generation() uint64 { return n.generation }

// Compare has all nodes compare their states with this one's: one that differs takes no changes any more, and says so. To be
// called where the node leads.
func (n *Node) Compare(ctx context.Context) error {
	c, err := n.machine.CheckCommand(ctx)
	if err != nil {
		return err
	}
	_, err = n.Propose(ctx, c)
	return err
}
