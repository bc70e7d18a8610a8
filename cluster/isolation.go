package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// updateIsolation disconnects this node from Raft or reconnects it, depending on the node's
// condition. The node is disconnected (its Link is severed) while the disk hangs, and permanently
// once the log or the database has failed. Raft sends heartbeats and votes independently of its
// writes, so peers would not notice otherwise. Call updateIsolation whenever one of these
// conditions may have changed.
func (n *Node) updateIsolation() {
	if n.link == nil {
		return
	}
	// Hold the lock until the end, so that concurrent calls cannot reorder Sever and Restore.
	n.severMu.Lock()
	defer n.severMu.Unlock()
	if n.closing() {
		return
	}
	// No other node could replace the only voter, so it waits for its disk.
	stalled := n.watchdog.stalled() && n.started.Load() && !n.isOnlyVoter()
	failed := n.Err() != nil
	if shouldSever := stalled || failed; shouldSever == n.severed.Load() {
		return // nothing has changed
	}
	switch {
	case failed:
		n.severed.Store(true)
		n.log.Error("unrecoverable error; disconnecting from Raft so that another node can lead; live streams continue", "error", n.Err())
		n.link.Sever()
	case stalled:
		n.severed.Store(true)
		n.log.Error("disk is not responding; disconnecting from Raft so that another node can lead; live streams continue")
		n.link.Sever()
	default:
		n.severed.Store(false)
		n.log.Info("disk recovered; reconnected to Raft")
		n.link.Restore()
	}
	n.notifyChange()
}

// yieldInterval is the minimum interval between attempts to transfer leadership because of a full
// disk. Attempts are limited because the other nodes' disks may be full too.
const yieldInterval = 10 * time.Second

// yieldLeadership is called when this node's disk is full. It transfers leadership, in the
// background, to a voter that has disk space, so that the cluster can keep accepting changes. It does
// nothing unless this node leads other nodes, and tries at most once per yieldInterval.
func (n *Node) yieldLeadership(reason error) {
	if n.link == nil || n.raft.State() != raft.Leader || n.isOnlyMember() {
		return
	}
	if !n.claimYieldAttempt() {
		return
	}
	n.goTracked(func() {
		for _, s := range n.Servers() {
			if s.ID == n.id || !s.Voter || n.closing() {
				continue
			}
			if n.tryTransferLeadership(s.ID) {
				n.log.Warn("leadership transferred because the disk is full", "node", s.ID, "error", reason)
				return
			}
		}
	})
}

// claimYieldAttempt reports whether yieldInterval has passed since the last attempt, and if so records
// a new one. Of several concurrent callers, only one gets true.
func (n *Node) claimYieldAttempt() bool {
	// Both times are in nanoseconds since the node was opened.
	lastAttempt, now := n.lastYieldNanos.Load(), int64(time.Since(n.openedAt))
	triedRecently := lastAttempt != 0 && now-lastAttempt < int64(yieldInterval)
	if triedRecently {
		return false
	}
	// The stored time is at least 1, because 0 means that there has been no attempt.
	return n.lastYieldNanos.CompareAndSwap(lastAttempt, max(now, 1))
}

// tryTransferLeadership transfers leadership to a node if it has disk space, and reports whether it
// did.
func (n *Node) tryTransferLeadership(id string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	// This request fails if the node's disk is full too.
	if _, err := n.request(ctx, id, []byte{requestDiskSpace}); err != nil {
		return false
	}
	return n.applyMembershipChange(ctx, opTransfer, id) == nil
}

// handOverLeadership transfers leadership before shutdown, so that the other nodes need not wait
// for a timeout. It does nothing if this node is not the leader, has no other voter to hand over to,
// or is disconnected or has failed. It waits for at most two of Raft's heartbeat timeouts.
func (n *Node) handOverLeadership() {
	if n.link == nil || n.raft.State() != raft.Leader || n.severed.Load() || n.Err() != nil || n.isOnlyVoter() {
		return
	}
	done := make(chan struct{})
	go func() { // ends when Raft shuts down, at the latest
		defer close(done)
		if err := n.raft.LeadershipTransfer().Error(); err == nil {
			n.log.Info("leadership transferred before shutdown")
		}
	}()
	t := time.NewTimer(2 * timeouts[n.timing].heartbeat)
	defer t.Stop()
	select {
	case <-done:
	case <-t.C:
	}
}
