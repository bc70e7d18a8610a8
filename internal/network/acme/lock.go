package acme

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

const (
	// leaseDuration is how long a dead node's lock blocks the other nodes.
	leaseDuration = time.Minute
	renewInterval = leaseDuration / 3
	pollInterval  = time.Second
	// unlockTimeout keeps a cluster without a leader from delaying shutdown.
	unlockTimeout = 2 * time.Second
)

var errLockLost = errors.New("lock lease expired")

// A locker implements certmagic.Locker with leases in the replicated state. It renews them itself
// instead of implementing certmagic.LockLeaseRenewer, which asks for leases of up to 30 days.
type locker struct {
	proposer state.Proposer
	reader   state.Reader
	lifetime context.Context
	close    context.CancelFunc // aborts Lock calls and stops renewals

	mu   sync.Mutex
	held map[string]*heldLock
}

// heldLock is a lock that this node holds or is acquiring, with the goroutine that renews it.
type heldLock struct {
	owner   string
	stop    context.CancelFunc
	renewal sync.WaitGroup
}

func newLocker(p state.Proposer, r state.Reader) *locker {
	l := &locker{proposer: p, reader: r, held: map[string]*heldLock{}}
	l.lifetime, l.close = context.WithCancel(context.Background())
	return l
}

// lockLossKey is the context key of the cancel function from cancelOnLockLoss.
type lockLossKey struct{}

// cancelOnLockLoss returns a context that ends with errLockLost if a lock acquired with it expires.
func cancelOnLockLoss(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	return context.WithValue(ctx, lockLossKey{}, cancel), cancel
}

// Lock blocks until it holds the lock, however long the cluster is unavailable.
func (l *locker) Lock(ctx context.Context, name string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.lifetime, cancel)()

	renewCtx, stop := context.WithCancel(l.lifetime)
	h := &heldLock{owner: uuid.NewString(), stop: stop}
	request := acquireLock{name, h.owner, leaseDuration.Milliseconds()}
	// First wait until no other goroutine of this process uses the name. Then compete for the lock
	// with the other nodes.
	for !l.reserve(name, h) {
		if retry.Sleep(ctx, pollInterval) != nil {
			stop()
			return fmt.Errorf("wait for lock %s: %w", name, ctx.Err())
		}
	}
	if err := l.acquire(ctx, name, request); err != nil {
		l.remove(name)
		return fmt.Errorf("wait for lock %s: %w", name, err)
	}
	// If the caller's context comes from cancelOnLockLoss, abort cancels it when the lock is lost.
	abort, _ := ctx.Value(lockLossKey{}).(context.CancelCauseFunc)
	h.renewal.Go(func() {
		if err := l.renew(renewCtx, request); err != nil && abort != nil {
			abort(err)
		}
	})
	return nil
}

// acquire requests a lease until the cluster grants it or ctx ends. An error, such as a missing
// quorum, only leads to another attempt.
func (l *locker) acquire(ctx context.Context, name string, request acquireLock) error {
	for {
		acquired, err := state.Do[bool](ctx, l.proposer, request)
		if err == nil && acquired {
			return nil
		}
		if err == nil {
			l.awaitRelease(ctx, name)
		}
		if retry.Sleep(ctx, pollInterval) != nil {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// reserve claims a lock name within this process, and returns false if it is already claimed. Only
// one goroutine may use a name at a time, because Unlock identifies a lock only by its name.
func (l *locker) reserve(name string, h *heldLock) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[name] != nil {
		return false
	}
	l.held[name] = h
	return true
}

// remove undoes reserve and stops the renewal. It returns nil if the name was not reserved.
func (l *locker) remove(name string) *heldLock {
	l.mu.Lock()
	h := l.held[name]
	delete(l.held, name)
	l.mu.Unlock()
	if h != nil {
		h.stop()
		h.renewal.Wait()
	}
	return h
}

// awaitRelease waits for another owner to release a lock. It polls the local state, so that waiting
// adds nothing to the Raft log. If the lock is not renewed for a whole lease, awaitRelease releases
// it on the owner's behalf. The stored expiry time is not trusted, because it may come from a wrong
// clock or from an older version of Shoal.
func (l *locker) awaitRelease(ctx context.Context, name string) {
	var owner string
	var expires, previousExpires int64
	for renewedAt := time.Now(); time.Since(renewedAt) < leaseDuration; {
		err := l.reader.Read(ctx, func(q state.Querier) error {
			return q.QueryRowContext(ctx, `SELECT owner, expires FROM acme_lock WHERE name = ?`, name).Scan(&owner, &expires)
		})
		// Each renewal changes the expiry time, so a new value shows that the owner is still alive.
		if expires != previousExpires {
			previousExpires, renewedAt = expires, time.Now()
		}
		if err != nil {
			// Usually the row is gone, because the owner has released the lock. After any error,
			// Lock tries to acquire the lock again.
			return
		}
		if retry.Sleep(ctx, pollInterval) != nil {
			return
		}
	}
	// After a failure, Lock calls awaitRelease again.
	_, _ = l.proposer.Propose(ctx, releaseLock{name, owner})
}

// renew extends a lease until ctx ends. It returns errLockLost if another node holds the lock, or
// if the lease lapsed so that another node could have acquired it.
func (l *locker) renew(ctx context.Context, request acquireLock) error {
	for renewedAt := time.Now(); retry.Sleep(ctx, renewInterval) == nil; {
		attemptCtx, cancel := context.WithTimeout(ctx, renewInterval)
		held, err := state.Do[bool](attemptCtx, l.proposer, request)
		cancel()
		hasOtherOwner := err == nil && !held
		if hasOtherOwner || time.Since(renewedAt) >= leaseDuration {
			return errLockLost
		}
		if err == nil {
			renewedAt = time.Now()
		}
	}
	return nil
}

// Unlock releases a lock. If that fails, the lease expires by itself.
func (l *locker) Unlock(ctx context.Context, name string) error {
	h := l.remove(name)
	if h == nil {
		return fmt.Errorf("lock %s is not held by this node", name)
	}
	ctx, cancel := context.WithTimeout(ctx, unlockTimeout)
	defer cancel()
	if _, err := l.proposer.Propose(ctx, releaseLock{name, h.owner}); err != nil {
		return fmt.Errorf("release lock %s: %w", name, err)
	}
	return nil
}
