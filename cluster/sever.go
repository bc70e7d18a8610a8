package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// cutOff brings the link into the state in which it should be: cut while the disk does not answer, and for good when the log
// or the state broke. Raft heartbeats and votes beside its writes, so that nobody else would notice. It may be called at any
// time, by whoever has changed one of the reasons.
func (n *Node) cutOff() {
	if n.link == nil {
		return
	}
	// The link is told in the order in which that was decided.
	n.cutting.Lock()
	defer n.cutting.Unlock()
	if n.closing() {
		return
	}
	// No other node could replace the only voter, so it waits for its disk.
	stalled, broken := n.dog.stalled() && n.started.Load() && !n.onlyVoter(), n.Err() != nil
	if cut := stalled || broken; cut == n.severed.Load() {
		return
	}
	switch {
	case broken:
		n.severed.Store(true)
		n.log.Error("unrecoverable error; disconnecting from Raft so that another node can lead; live streams continue", "err", n.Err())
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
	n.noteChange()
}

// yieldEvery is how often a node without room tries to give leadership away: the others may have none either.
const yieldEvery = 10 * time.Second

// yield gives leadership to a voter that has room, since this node has none: that is better than a cluster that takes no
// changes. It returns at once.
func (n *Node) yield(why error) {
	if n.link == nil || n.raft.State() != raft.Leader || n.alone() {
		return
	}
	last, now := n.yielded.Load(), int64(time.Since(n.opened))
	if last != 0 && now-last < int64(yieldEvery) || !n.yielded.CompareAndSwap(last, max(now, 1)) {
		return
	}
	n.begin(func() {
		for _, s := range n.Servers() {
			if s.ID != n.id && s.Voter && !n.closing() && n.yieldTo(s.ID) {
				n.log.Warn("leadership transferred because the disk is full", "node", s.ID, "err", why)
				return
			}
		}
	})
}

// yieldTo gives leadership to a node, if it has room.
func (n *Node) yieldTo(id string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if _, err := n.ask(ctx, id, []byte{askRoom}); err != nil {
		return false
	}
	return n.changeServer(ctx, doTransfer, id) == nil
}

// leaveWell gives leadership away before a node stops, so that the others need not find out.
func (n *Node) leaveWell() {
	if n.link == nil || n.raft.State() != raft.Leader || n.severed.Load() || n.Err() != nil || n.onlyVoter() {
		return
	}
	done := make(chan struct{})
	go func() { // raft answers at the latest when it ends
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
