package rest

import (
	"time"

	"shoal/internal/catalog/auth"
	"shoal/internal/sys/keyed"
)

// userLimiter is a token bucket per user, for actions whose results are stored on every node.
type userLimiter struct{ users *keyed.Limiter[int64] }

// Every node stores what users create, and public content leaves a permanent entry in the
// federation's change log even after deletion. Creating playlists, streams, channels and captions
// is therefore rate-limited. A user may create createBurst items in a burst, and then one item per
// createInterval.
const (
	createBurst    = 100
	createInterval = 30 * time.Second
)

// maxLimitedUsers is the number of users that a userLimiter remembers.
const maxLimitedUsers = 16384

func newUserLimiter(burst int, interval time.Duration) *userLimiter {
	return &userLimiter{keyed.NewLimiter[int64](burst, interval, maxLimitedUsers)}
}

// allow counts one action, or returns an *auth.ThrottledError with the time to wait.
func (l *userLimiter) allow(user int64, now time.Time) error {
	if !l.users.Allow(user, now) {
		return &auth.ThrottledError{RetryAfter: l.users.Delay(user, now)}
	}
	return nil
}
