package rest

import (
	"time"

	"shoal/internal/catalog/auth"
	"shoal/internal/sys/keyed"
)

// pace is a token bucket per user, for actions that are replicated to every node.
type pace struct{ users *keyed.Limiter[int64] }

// Every node stores what users create, and public content leaves a permanent entry in the news log
// even after deletion. A user may therefore create madeAtOnce playlists, streams, channels and
// captions in a burst, and then one per madeEach.
const (
	madeAtOnce = 100
	madeEach   = 30 * time.Second
)

// mostPaced is the number of users that a pace remembers.
const mostPaced = 16384

func newPace(burst int, each time.Duration) *pace {
	return &pace{keyed.NewLimiter[int64](burst, each, mostPaced)}
}

// take counts one action, or returns an *auth.ErrThrottled with the time to wait.
func (p *pace) take(user int64, now time.Time) error {
	if !p.users.Allow(user, now) {
		return &auth.ErrThrottled{RetryAfter: p.users.Delay(user, now)}
	}
	return nil
}
