package rest

import (
	"sync"
	"time"

	"shoal/internal/catalog/auth"
)

// pace bounds how often each user may do something: some at once, then one after another. What is done goes to every node.
type pace struct {
	burst int
	each  time.Duration

	mu   sync.Mutex
	free map[int64]time.Time // when a user has all of burst again
}

// All nodes keep what users make, and what is public leaves a line in the news for ever, even if it is deleted: a user may make
// madeAtOnce playlists, lives, channels and captions in a row, and then one each madeEach.
const (
	madeAtOnce = 100
	madeEach   = 30 * time.Second
)

// mostPaced is how many users are kept apart; beyond it, those who have rested are forgotten.
const mostPaced = 1000

func newPace(burst int, each time.Duration) *pace {
	return &pace{burst: burst, each: each, free: map[int64]time.Time{}}
}

// take counts one more; an *auth.ErrThrottled says how long to wait.
func (p *pace) take(user int64, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) >= mostPaced {
		for u, at := range p.free {
			if !at.After(now) {
				delete(p.free, u)
			}
		}
	}
	at := p.free[user]
	if at.Before(now) {
		at = now
	}
	at = at.Add(p.each)
	if wait := at.Sub(now) - time.Duration(p.burst)*p.each; wait > 0 {
		return &auth.ErrThrottled{RetryAfter: wait}
	}
	p.free[user] = at
	return nil
}
