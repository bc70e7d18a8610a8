package join

import (
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"
)

// The number of invalid tokens that one network may present per period.
const (
	tries  = 10
	within = time.Minute
	// places limits the number of tracked networks, at about 100 bytes each. An attacker with more
	// networks evades the throttle, but still has to guess a 160-bit secret.
	places = 1024
	// telling is the minimum interval between log messages about rejected requests.
	telling = time.Second
)

// throttle counts invalid tokens by source network. When it is full it evicts the network with the
// oldest failure, so a flood locks out no other client, and gains extra attempts only by using more
// networks. It is safe for concurrent use.
type throttle struct {
	mu     sync.Mutex
	known  *simplelru.LRU[netip.Prefix, place]
	logs   *rate.Limiter
	untold int
}

func newThrottle() *throttle {
	known, _ := simplelru.NewLRU[netip.Prefix, place](places, nil) // fails only for a size below 1
	return &throttle{known: known, logs: rate.NewLimiter(rate.Every(telling), 1)}
}

// place counts the invalid tokens from one network.
type place struct {
	since time.Time // the first failure of the current period
	wrong int
}

// may reports whether a network may try another token.
func (t *throttle) may(from netip.Prefix, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, _ := t.known.Peek(from)
	return p.wrong < tries || now.Sub(p.since) >= within
}

// note counts an invalid token.
func (t *throttle) note(from netip.Prefix, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.known.Peek(from)
	if !ok || now.Sub(p.since) >= within {
		p = place{since: now}
	}
	p.wrong++
	t.known.Add(from, p)
}

// tell reports whether to log a rejected request, and how many have been suppressed since the last
// one logged.
func (t *throttle) tell(now time.Time) (more int, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.logs.AllowN(now, 1) {
		t.untold++
		return 0, false
	}
	more, t.untold = t.untold, 0
	return more, true
}
