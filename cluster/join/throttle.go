package join

import (
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"
)

// One network may present at most maxFailures invalid tokens per failureWindow.
const (
	maxFailures   = 10
	failureWindow = time.Minute
	// maxNetworks limits the number of tracked networks, at about 100 bytes each. An attacker with
	// more networks evades the throttle, but still has to guess a 160-bit secret.
	maxNetworks = 1024
	// logInterval is the minimum interval between log messages about rejected requests.
	logInterval = time.Second
)

// throttle counts invalid tokens by source network. When it is full it evicts the network with the
// oldest failure, so a flood cannot lock out other clients. An attacker gains extra attempts only
// by using more networks. It is safe for concurrent use.
type throttle struct {
	mu         sync.Mutex
	networks   simplelru.LRUCache[netip.Prefix, failureCount]
	logs       *rate.Limiter
	suppressed int
}

func newThrottle() *throttle {
	// NewLRU fails only for a size below 1.
	networks, _ := simplelru.NewLRU[netip.Prefix, failureCount](maxNetworks, nil)
	return &throttle{networks: networks, logs: rate.NewLimiter(rate.Every(logInterval), 1)}
}

// failureCount counts the invalid tokens from one network.
type failureCount struct {
	since time.Time // the first failure of the current period
	count int
}

// allow reports whether a network may try another token.
func (t *throttle) allow(network netip.Prefix, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	failures, _ := t.networks.Peek(network)
	return failures.count < maxFailures || now.Sub(failures.since) >= failureWindow
}

// recordFailure counts an invalid token.
func (t *throttle) recordFailure(network netip.Prefix, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	failures, ok := t.networks.Peek(network)
	if !ok || now.Sub(failures.since) >= failureWindow {
		failures = failureCount{since: now}
	}
	failures.count++
	t.networks.Add(network, failures)
}

// shouldLog reports whether to log a rejected request, and how many log messages have been
// suppressed since the previous message.
func (t *throttle) shouldLog(now time.Time) (suppressed int, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.logs.AllowN(now, 1) {
		t.suppressed++
		return 0, false
	}
	suppressed, t.suppressed = t.suppressed, 0
	return suppressed, true
}
