package discussion

import (
	"errors"
	"sync"
	"time"
)

// A host may send paceMost comments and ratings per paceIn. Each costs a separate write on every
// node.
const (
	paceMost = 300
	paceIn   = time.Minute
	// passedMost limits the comments forwarded per host in that time. passedInAll limits the total,
	// because host names are cheap to create. Each comment is a message to every follower, about 2
	// s per hundred followers, and stream announcements queue behind it. Followers find the other
	// comments in the video's collection.
	passedMost, passedInAll = 10, 30
)

// errPace makes a sender that exceeds the limit retry later.
var errPace = errors.New("too many comments and ratings from this instance; retry later")

// pace is a fixed-window rate limiter per host. It is safe for concurrent use.
type pace struct {
	most, inAll int // per host and in total; inAll is 0 for no limit

	mu    sync.Mutex
	since time.Time
	hosts map[string]int
	sum   int
}

func (p *pace) take(host string, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if age := now.Sub(p.since); age >= paceIn || age < 0 {
		p.since, p.hosts, p.sum = now, map[string]int{}, 0
	}
	if p.hosts[host] >= p.most || p.inAll > 0 && p.sum >= p.inAll {
		return errPace
	}
	p.hosts[host]++
	p.sum++
	return nil
}
