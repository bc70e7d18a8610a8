package rest

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/catalog/auth"
)

// pace is a token bucket per user, for actions that are replicated to every node.
type pace struct {
	burst int
	each  time.Duration

	mu       sync.Mutex
	limiters map[int64]*rate.Limiter // by user ID
}

// Every node stores what users create, and public content leaves a permanent entry in the news log
// even after deletion. A user may therefore create madeAtOnce playlists, streams, channels and
// captions in a burst, and then one per madeEach.
const (
	madeAtOnce = 100
	madeEach   = 30 * time.Second
)

// mostPaced is the number of tracked users at which limiters with a full bucket are evicted.
const mostPaced = 1000

func newPace(burst int, each time.Duration) *pace {
	return &pace{burst: burst, each: each, limiters: map[int64]*rate.Limiter{}}
}

// take counts one action, or returns an *auth.ErrThrottled with the time to wait.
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
