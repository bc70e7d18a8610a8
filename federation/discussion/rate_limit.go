package discussion

import (
	"errors"
	"sync"
	"time"
)

// A host may send maxWritesPerHost comments and ratings per limitWindow. Each of them costs a
// separate write on every node.
const (
	maxWritesPerHost = 300
	limitWindow      = time.Minute
	// maxForwardsPerHost limits the comments forwarded per host in each limitWindow.
	// maxForwardsTotal limits the total, because host names are cheap to create. Each forwarded
	// comment is sent to every follower. That takes about 2 s per hundred followers and delays
	// stream announcements. Followers can find the comments that were not forwarded in the video's
	// collection.
	maxForwardsPerHost, maxForwardsTotal = 10, 30
)

// errRateLimited makes a sender that exceeds the limit retry later.
var errRateLimited = errors.New("too many comments and ratings from this instance; retry later")

// hostLimiter is a fixed-window rate limiter per host. It is safe for concurrent use.
type hostLimiter struct {
	perHost, maxTotal int // per host and in total; maxTotal is 0 for no limit

	mu          sync.Mutex
	windowStart time.Time
	hosts       map[string]int
	total       int
}

// allow counts one event for the host, or returns errRateLimited if a limit has been reached.
func (l *hostLimiter) allow(host string, now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Start a new window if the current one has ended, or if the clock was set back.
	if age := now.Sub(l.windowStart); age >= limitWindow || age < 0 {
		l.windowStart, l.hosts, l.total = now, map[string]int{}, 0
	}
	if l.hosts[host] >= l.perHost || l.maxTotal > 0 && l.total >= l.maxTotal {
		return errRateLimited
	}
	l.hosts[host]++
	l.total++
	return nil
}
