package rest

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/catalog/auth"
)

// pace bounds how often each user may do something: some at once, then one after another. What is done goes to every node.
type pace struct {
	burst int
	each  time.Duration

	mu       sync.Mutex
	limiters map[int64]*rate.Limiter // by user ID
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
	return &pace{burst: burst, each: each, limiters: map[int64]*rate.Limiter{}}
}

// take counts one more; an *auth.ErrThrottled says how long to wait.
func (p *pace) take(user int64, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.limiters) >= mostPaced {
		maps.DeleteFunc(p.limiters, func(_ int64, l *rate.Limiter) bool {
			return l.TokensAt(now) >= float64(p.burst)
		})
	}
	l := p.limiters[user]
	if l == nil {
		l = rate.NewLimiter(rate.Every(p.each), p.burst)
		p.limiters[user] = l
	}
	if !l.AllowN(now, 1) {
		return &auth.ErrThrottled{RetryAfter: time.Duration((1 - l.TokensAt(now)) * float64(p.each))}
	}
	return nil
}
