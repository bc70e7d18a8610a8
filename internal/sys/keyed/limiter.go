// Package keyed provides rate limits and concurrency limits that apply separately to each key, such
// as an address, a host or a user. Its types are safe for concurrent use.
package keyed

import (
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// evictionSample is how many buckets a full Limiter examines when it chooses a bucket to evict.
const evictionSample = 8

// Limiter is a token bucket per key.
type Limiter[K comparable] struct {
	burst, maxKeys int
	interval       time.Duration

	mu      sync.Mutex
	buckets map[K]*rate.Limiter
}

// NewLimiter returns a Limiter that allows each key an initial burst of events, and then one more
// event per interval. It remembers at most maxKeys keys, at about 120 bytes each.
func NewLimiter[K comparable](burst int, interval time.Duration, maxKeys int) *Limiter[K] {
	return &Limiter[K]{burst: burst, interval: interval, maxKeys: maxKeys, buckets: map[K]*rate.Limiter{}}
}

// Allow reports whether key is within its limit, and if so counts one event.
func (l *Limiter[K]) Allow(key K, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.buckets[key] == nil {
		if len(l.buckets) >= l.maxKeys {
			l.evict(now)
		}
		l.buckets[key] = rate.NewLimiter(rate.Every(l.interval), l.burst)
	}
	return l.buckets[key].AllowN(now, 1)
}

// Delay returns how long key must wait until Allow succeeds, or 0. Unlike Allow, it does not count
// an event.
func (l *Limiter[K]) Delay(key K, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.buckets[key]; b != nil {
		return time.Duration(max(1-b.TokensAt(now), 0) * float64(l.interval))
	}
	return 0
}

// evict samples a few arbitrary buckets and removes the bucket with the most tokens. A client
// cannot influence the sample, and a key that is over its limit is the least likely to be removed.
func (l *Limiter[K]) evict(now time.Time) {
	var fullest K
	mostTokens, seen := 0.0, 0
	for key, b := range l.buckets {
		if tokens := b.TokensAt(now); seen == 0 || tokens > mostTokens {
			fullest, mostTokens = key, tokens
		}
		if seen++; seen == evictionSample {
			break
		}
	}
	delete(l.buckets, fullest)
}
