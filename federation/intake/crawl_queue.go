package intake

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/federation/activitypub"
)

const (
	// crawlQueueSize is the capacity of the crawl queue. Admins follow instances one at a time.
	crawlQueueSize = 1000
	// A crawl reads a followed actor's outbox to import its videos. Each Accept of a follow
	// triggers a crawl, and a remote actor can send an Accept as often as it likes. An actor is
	// therefore crawled at most crawlBurst times in quick succession, and then once every
	// crawlCooldown. The burst leaves room for an admin who is experimenting.
	crawlBurst    = 3
	crawlCooldown = 20 * time.Minute
)

// crawlQueue is the queue of outboxes to crawl. Only one crawl runs per host, so that one host
// cannot delay the others. It is safe for concurrent use.
type crawlQueue struct {
	mu        sync.Mutex
	waiting   []*activitypub.Actor
	busy      map[string]bool      // hosts that are being crawled
	drainedAt map[string]time.Time // by actor ID: when the actor's rate limit bucket is empty; see next

	added chan struct{} // signaled when there may be work
}

func newCrawlQueue() *crawlQueue {
	return &crawlQueue{busy: map[string]bool{}, drainedAt: map[string]time.Time{}, added: make(chan struct{}, 1)}
}

// add queues a crawl of an actor unless it is already queued.
func (q *crawlQueue) add(actor *activitypub.Actor) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if slices.ContainsFunc(q.waiting, func(a *activitypub.Actor) bool { return a.ID == actor.ID }) {
		return nil
	}
	if len(q.waiting) >= crawlQueueSize {
		return errors.New("too many instances are queued for crawling; follow this one later")
	}
	q.waiting = append(q.waiting, actor)
	signal(q.added)
	return nil
}

// next dequeues the first actor that may be crawled. If there is no such actor, the wait result is
// the time until a crawl is due. A wait of 0 means that the caller should wait for q.added.
//
// The rate limit is a leaky bucket. Each crawl adds crawlCooldown to the actor's time in drainedAt.
// A crawl must wait while that time is too far in the future.
func (q *crawlQueue) next(now time.Time) (actor *activitypub.Actor, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.drainedAt, func(_ string, until time.Time) bool { return !until.After(now) })
	for i, a := range q.waiting {
		host := activitypub.HostOf(a.ID)
		if q.busy[host] {
			continue
		}
		// The backlog is the time until the bucket is empty. The bucket holds crawlBurst crawls, so
		// another crawl fits once the backlog is at most that of crawlBurst-1 crawls.
		backlog := max(q.drainedAt[a.ID].Sub(now), 0)
		if remaining := backlog - (crawlBurst-1)*crawlCooldown; remaining > 0 {
			if wait == 0 || remaining < wait {
				wait = remaining
			}
			continue
		}
		q.waiting = slices.Delete(q.waiting, i, i+1)
		q.busy[host], q.drainedAt[a.ID] = true, now.Add(backlog+crawlCooldown)
		signal(q.added) // wake the other goroutine that calls next, in case more actors are waiting
		return a, 0
	}
	return nil, wait
}

// done ends the crawl of an actor and frees its host.
func (q *crawlQueue) done(actor *activitypub.Actor) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.busy, activitypub.HostOf(actor.ID))
	signal(q.added)
}
