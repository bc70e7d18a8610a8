package copies

import (
	"context"
	"sync"
	"time"
)

// burst is how far ahead of its rate a transfer may be: less would only cost wake-ups.
const burst = 200 * time.Millisecond

// pace holds transfers to a rate, that of all together. Safe for concurrent use.
type pace struct {
	rate int64 // bytes/s
	mu   sync.Mutex
	paid time.Time
}

func newPace(rate int64) *pace { return &pace{rate: rate} }

// wait waits until n bytes more fit into the rate. The error is the context's.
func (p *pace) wait(ctx context.Context, n int) error {
	now := time.Now()
	p.mu.Lock()
	if p.paid.Before(now) {
		p.paid = now // what was not used is not saved up
	}
	p.paid = p.paid.Add(time.Duration(float64(n) / float64(p.rate) * float64(time.Second)))
	ahead := p.paid.Sub(now) - burst
	p.mu.Unlock()
	if ahead <= 0 {
		return ctx.Err()
	}
	t := time.NewTimer(ahead)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
