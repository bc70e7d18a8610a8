package join

import (
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"
)

// Wrong tokens that may come from one place within a while.
const (
	tries  = 10
	within = time.Minute
	// places bounds how many are remembered, of some 100 bytes each. Whoever has more to come from is not kept out by this, but
	// by the length of the secrets: 160 bits.
	places = 1024
	// telling is how often the log is told of a node that was not let in.
	telling = time.Second
)

// throttle counts wrong tokens by where they come from. Of too many places the one is forgotten that was heard of for the
// longest time, so that a flood lets nobody try more often who does not come from more places, and keeps out nobody else.
// Safe for concurrent use.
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

// place is where wrong tokens came from.
type place struct {
	since time.Time // of the first that counts
	wrong int
}

// may says whether a token may be tried from a place.
func (t *throttle) may(from netip.Prefix, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, _ := t.known.Peek(from)
	return p.wrong < tries || now.Sub(p.since) >= within
}

// note counts a wrong token.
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

// tell says whether the log is to be told of a node that was not let in, and of how many it was not told since.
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
