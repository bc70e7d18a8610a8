package edge

import (
	"context"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

const (
	// budgetBurst is the size of the token bucket, as a time at the budget's rate. It covers one
	// segment, because all viewers of a live stream request a segment at about the same time.
	budgetBurst        = 4 * time.Second
	budgetPollInterval = 100 * time.Millisecond
	budgetSyncInterval = time.Second
)

// budget is a token bucket that limits the bandwidth that the whole cluster sends in edge mode.
// Every node keeps its own copy, and charges it with the bytes that the other nodes report having
// sent.
type budget struct {
	mu         sync.Mutex
	usedBytes  float64 // bytes; drains at the budget's rate
	updatedAt  time.Time
	syncing    bool
	syncedAt   time.Time
	sentByNode map[string]int64 // bytes that each other node had sent at the last sync
}

// charge deducts n bytes from a budget of bitRate bits per second. It returns false, and deducts
// nothing, if the budget is exhausted, so an n of 0 only checks the budget. A bitRate of 0 means no
// limit. If a sync with the other nodes is due, charge also starts one in the background.
func (p *Proxy) charge(bitRate, n int64) bool {
	if bitRate == 0 {
		return true
	}
	b, rate := &p.budget, float64(bitRate)/8
	b.mu.Lock()
	now := time.Now()
	drained := rate * now.Sub(b.updatedAt).Seconds()
	b.usedBytes, b.updatedAt = max(0, b.usedBytes-drained), now
	ok := b.usedBytes < rate*budgetBurst.Seconds()
	if ok {
		b.usedBytes += float64(n)
	}
	syncDue := !b.syncing && now.Sub(b.syncedAt) >= budgetSyncInterval
	b.syncing = b.syncing || syncDue
	b.mu.Unlock()
	if syncDue {
		// Close cancels p.ctx while it holds p.mu, so no task can start once Close is waiting.
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.ctx.Err() == nil {
			p.tasks.Go(p.syncBudget)
		}
	}
	return ok
}

// chargeFunc returns the function that charges one response to the budget (see transfer.charge).
// The first maxWholeFileSize bytes are charged up front, so that a segment is never delayed once it
// has started. For the rest of a longer download, each write waits until the budget allows it.
// bitRate is a pointer because the budget can change during a download.
func (p *Proxy) chargeFunc(ctx context.Context, bitRate *int64) func(n, remaining int64) *failure {
	started, prepaid := false, int64(0)
	return func(n, remaining int64) *failure {
		if !started {
			started, prepaid = true, min(remaining, maxWholeFileSize)
			if !p.charge(*bitRate, prepaid) {
				return errDeclined
			}
		}
		prepaid -= n
		if prepaid >= 0 {
			return nil
		}
		return p.awaitCharge(ctx, bitRate, n)
	}
}

// awaitCharge waits up to fetchTimeout until the budget allows n more bytes, and deducts them.
func (p *Proxy) awaitCharge(ctx context.Context, bitRate *int64, n int64) *failure {
	deadline := time.Now().Add(fetchTimeout)
	for !p.charge(*bitRate, n) {
		if retry.Sleep(ctx, budgetPollInterval) != nil {
			return errShutdown
		}
		if time.Now().After(deadline) {
			return errDeclined
		}
	}
	return nil
}

// syncBudget deducts what the other nodes have sent since the last sync.
func (p *Proxy) syncBudget() {
	sent := map[string]int64{}
	for node, totals := range p.peerTotals(p.ctx) {
		for _, t := range totals {
			sent[node] += t.Sent
		}
	}
	b := &p.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	// After an idle period, the totals span more than budgetBurst. Charge only the fraction that
	// falls within the last budgetBurst.
	recentFraction := min(1, budgetBurst.Seconds()/time.Since(b.syncedAt).Seconds())
	for node, total := range sent {
		if before, ok := b.sentByNode[node]; ok && total > before {
			b.usedBytes += float64(total-before) * recentFraction
		}
	}
	b.sentByNode, b.syncedAt, b.syncing = sent, time.Now(), false
}
