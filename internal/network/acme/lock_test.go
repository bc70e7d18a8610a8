package acme

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// link is one node's connection to the replicated state.
type link struct {
	*fsmtest.State
	down      atomic.Bool
	proposals atomic.Int32
}

func (l *link) Propose(ctx context.Context, c state.Command) (any, error) {
	defer l.proposals.Add(1)
	if l.down.Load() {
		return nil, state.ErrUnavailable
	}
	l.SetNow(time.Now().AddDate(100, 0, 0)) // synctest's clock starts before the state's
	return l.State.Propose(ctx, c)
}

type lockNode struct {
	*locker
	*link
}

func (n lockNode) lockWithin(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return n.Lock(ctx, "l")
}

func withTwoNodes(t *testing.T, test func(t *testing.T, a, b lockNode)) {
	synctest.Test(t, func(t *testing.T) {
		s := fsmtest.New(t, Register)
		node := func() lockNode {
			l := &link{State: s}
			n := lockNode{newLocker(l, l), l}
			t.Cleanup(n.close)
			return n
		}
		test(t, node(), node())
	})
}

func TestLockIsRenewed(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, a, b lockNode) {
		assert.NoError(t, a.lockWithin(t.Context(), time.Second))
		for _, n := range []lockNode{a, b} {
			if err := n.lockWithin(t.Context(), 3*leaseDuration); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("locking a held lock: %v", err)
			}
		}
		if n := b.proposals.Load(); n != 1 {
			t.Errorf("the waiting node proposed %d commands, want 1", n)
		}
		if b.Unlock(t.Context(), "l") == nil {
			t.Error("released another node's lock")
		}
		assert.NoError(t, a.Unlock(t.Context(), "l"))
		assert.NoError(t, b.lockWithin(t.Context(), time.Second))
	})
}

func TestLockWaitsForLeader(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, a, b lockNode) {
		a.down.Store(true)
		time.AfterFunc(time.Hour, func() { a.down.Store(false) })
		assert.NoError(t, a.lockWithin(t.Context(), time.Hour+2*pollInterval))

		time.AfterFunc(time.Second, b.close)
		if err := b.lockWithin(t.Context(), leaseDuration); !errors.Is(err, context.Canceled) {
			t.Errorf("waiting during shutdown: %v", err)
		}
	})
}

func TestLockOfUnreachableNode(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, a, b lockNode) {
		work, cancel := cancelOnLockLoss(t.Context())
		defer cancel(nil)
		assert.NoError(t, a.Lock(work, "l"))
		a.down.Store(true)
		assert.NoError(t, b.lockWithin(t.Context(), leaseDuration+2*pollInterval))
		if err := context.Cause(work); !errors.Is(err, errLockLost) {
			t.Errorf("the previous owner was not stopped: %v", err)
		}
		a.down.Store(false)
		assert.NoError(t, a.Unlock(t.Context(), "l"))
		if a.lockWithin(t.Context(), time.Second) == nil {
			t.Error("the previous owner released the new owner's lock")
		}
	})
}

func TestAbandonedLongLease(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, a, b lockNode) {
		_, err := a.Propose(t.Context(), acquireLock{"l", "older version", (30 * 24 * time.Hour).Milliseconds()})
		assert.NoError(t, err)
		assert.NoError(t, b.lockWithin(t.Context(), leaseDuration+2*pollInterval))
	})
}
