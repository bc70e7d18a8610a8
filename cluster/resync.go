package cluster

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"shoal/internal/sys/damage"
	"shoal/internal/sys/retry"
)

// A resync is the repair in which a node with a damaged log or database receives the data again from
// the leader. A node that has lost its log may have forgotten a vote or an entry that it acknowledged,
// and Raft is safe only if nodes remember both. Such a node therefore "abstains": it takes no part in
// elections until the leader has refilled its log.

const (
	resyncRetryDelay = 250 * time.Millisecond
	// abstainTimeout replaces Raft's timeouts while the node abstains, so that the node never starts
	// an election. While its log is refilled, the node may receive an old configuration in which it
	// was the only voter, and it would win an election at that point.
	abstainTimeout = 10 * 365 * 24 * time.Hour
)

// Raft's unexported stable store keys for the last vote.
var (
	keyVoteTerm      = []byte("LastVoteTerm")
	keyVoteCandidate = []byte("LastVoteCand")
)

var errAbstaining = errors.New("node is restoring its Raft log from the cluster")

// resyncState is stored in node.json while a damaged member catches up with the cluster.
type resyncState struct {
	Abstain bool          `json:"abstain"` // the node may have lost entries or a vote
	Stale   bool          `json:"stale"`   // the database has lost changes
	Repair  damage.Repair `json:"repair"`  // recorded on completion
}

// abstains reports whether the node stays out of elections until the leader has refilled its log.
func (n *Node) abstains() bool {
	s := n.record.Load().Resync
	return s != nil && s.Abstain
}

// isStale reports whether the database has lost changes that it has not received again yet.
func (n *Node) isStale() bool {
	s := n.record.Load().Resync
	return s != nil && s.Stale
}

// rpcFilter keeps an abstaining node out of elections. It also rejects entries until a majority has
// confirmed the current leader. Before the damage, the node may have voted for a newer leader, and
// it must not accept entries from the leader that this vote replaced.
type rpcFilter struct {
	active  atomic.Bool
	minTerm atomic.Uint64 // 0 until a leader has been confirmed
	sender  atomic.Value  // string: the ID of the last node that sent entries or a heartbeat
}

// reject responds to an RPC that Raft must not see, and reports whether it did.
func (f *rpcFilter) reject(rpc raft.RPC) bool {
	if !f.active.Load() {
		return false
	}
	var term uint64
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		term = req.Term
		f.sender.Store(string(req.ID))
	case *raft.InstallSnapshotRequest:
		term = req.Term
	}
	// Let through entries and snapshots from the confirmed leader's term or a later one. For all
	// other requests, such as votes, term is still 0, so they are rejected.
	if minTerm := f.minTerm.Load(); minTerm != 0 && term >= minTerm {
		return false
	}
	if rpc.Reader != nil {
		// Consume the data of a rejected snapshot, which follows the request on the connection.
		_, _ = io.Copy(io.Discard, rpc.Reader)
	}
	rpc.Respond(nil, errAbstaining)
	return true
}

// startResync completes a member's repair in the background. The normal parameter holds Raft's usual
// timeouts, which replace abstainTimeout when the repair is complete.
func (n *Node) startResync(normal raft.ReloadableConfig) {
	ctx, cancel := context.WithCancel(context.Background())
	n.observers.Go(func() {
		<-n.stop
		cancel()
	})
	n.observers.Go(func() {
		n.log.Warn("restoring damaged state from the cluster", "voting", !n.abstains())
		// Wait before the first attempt, until any election that could still count this node's vote
		// from before the damage has ended.
		for delay := 2 * normal.ElectionTimeout; retry.Sleep(ctx, delay) == nil; delay = resyncRetryDelay {
			err := n.resync(ctx, normal)
			if err == nil {
				return
			}
			n.log.Debug("state is not restored yet", "reason", err)
		}
	})
}

// resync makes one attempt to end the repair. It waits until the node has caught up with the leader.
// It then restores Raft's usual timeouts, lets the node vote again, and records the repair.
func (n *Node) resync(ctx context.Context, normal raft.ReloadableConfig) error {
	s := n.record.Load().Resync
	if s.Abstain {
		if err := n.awaitWholeLog(ctx); err != nil {
			return err
		}
		// The node may have voted in this term before the damage. Record a vote for itself, so that
		// it cannot vote a second time.
		candidateErr := n.store.Set(keyVoteCandidate, []byte(n.id))
		termErr := n.store.SetUint64(keyVoteTerm, n.raft.CurrentTerm())
		if err := errors.Join(candidateErr, termErr); err != nil {
			return err
		}
	}
	if err := n.Consistent(ctx); err != nil {
		return err
	}
	if err := n.raft.ReloadConfig(normal); err != nil {
		return err
	}
	if err := n.updateRecord(func(r *identityRecord) { r.Resync = nil }); err != nil {
		return err
	}
	n.filter.active.Store(false)
	n.recordRepair(s.Repair)
	n.log.Info("state restored from the cluster")
	return nil
}

// awaitWholeLog returns nil once the node again has every entry that it may have acknowledged
// before the damage.
func (n *Node) awaitWholeLog(ctx context.Context) error {
	leader, _ := n.filter.sender.Load().(string)
	// Verify that the sender really leads: it returns a read index only after a majority has
	// confirmed that. Until minTerm is set, this node rejects all heartbeats, so that majority
	// consists of others.
	confirmed, err := n.requestReadIndex(ctx, leader)
	if err != nil {
		return err
	}
	n.filter.minTerm.CompareAndSwap(0, confirmed.term)
	// The node must catch up to the leader's last index, not just its commit index, because the
	// leader may still count on this node's lost copies of uncommitted entries. To learn the last
	// index, send an AppendEntries request with term 0. Raft rejects it, but the response contains
	// that index.
	var probe raft.AppendEntriesResponse
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id), Addr: []byte(n.id)}
	req := &raft.AppendEntriesRequest{RPCHeader: header}
	if err := n.transport.NetworkTransport.AppendEntries(raft.ServerID(leader), raft.ServerAddress(leader), req, &probe); err != nil {
		return err
	}
	// Wait for this node to reach that index, for as long as the confirmed leader's term lasts.
	for probe.Term == confirmed.term && n.raft.CurrentTerm() <= confirmed.term {
		if n.raft.CurrentTerm() == confirmed.term && n.raft.AppliedIndex() >= probe.LastLog {
			return nil
		}
		if err := retry.Sleep(ctx, resyncRetryDelay); err != nil {
			return err
		}
	}
	return raft.ErrLeadershipLost
}
