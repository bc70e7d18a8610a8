package discussion

import (
	"errors"
	"sync"
	"time"
)

// A host may bring so many comments and ratings in paceIn: each is a write of its own on every node.
const (
	paceMost = 300
	paceIn   = time.Minute
	// passedMost of its comments are passed on in that time, and passedInAll of all hosts, whose names cost nothing: each is a message to
	// every follower, some 2 s for a hundred of them, and news of lives wait behind it. Who follows finds the others in the video's collection.
	passedMost, passedInAll = 10, 30
)

// errPace puts off what comes beyond.
var errPace = errors.New("too many comments and ratings from this instance; retry later")

// pace counts what hosts bring. Safe for concurrent use.
type pace struct {
	most, inAll int // of a host, and of all; 0 for no bound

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
