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
	// walksWaiting is the capacity of the crawl queue. Admins follow instances one at a time.
	walksWaiting = 1000
	// Each Accept triggers a crawl, and a remote actor can repeat it at will. Crawls of one actor
	// are therefore limited to a burst of someWalks, enough for an admin who is experimenting, and
	// then one every aWhile.
	someWalks = 3
	aWhile    = 20 * time.Minute
)

// walks is the queue of outboxes to crawl. Only one crawl runs per host, so that one host cannot
// delay the others. It is safe for concurrent use.
type walks struct {
	mu      sync.Mutex
	waiting []*activitypub.Actor
	busy    map[string]bool      // hosts
	debts   map[string]time.Time // rate limit by actor ID: each crawl adds aWhile

	news chan struct{} // signaled when there may be work
}

func newWalks() *walks {
	return &walks{busy: map[string]bool{}, debts: map[string]time.Time{}, news: make(chan struct{}, 1)}
}

// add queues a crawl of an actor unless it is already queued.
func (w *walks) add(by *activitypub.Actor) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.ContainsFunc(w.waiting, func(a *activitypub.Actor) bool { return a.ID == by.ID }) {
		return nil
	}
	if len(w.waiting) >= walksWaiting {
		return errors.New("too many instances are queued for crawling; follow this one later")
	}
	w.waiting = append(w.waiting, by)
	signal(w.news)
	return nil
}

// next dequeues the first actor that may be crawled. If there is none, wait is the time until one
// is due, or 0 if the caller should wait for w.news.
func (w *walks) next(now time.Time) (by *activitypub.Actor, wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.debts, func(_ string, until time.Time) bool { return !until.After(now) })
	for i, a := range w.waiting {
		host := activitypub.HostOf(a.ID)
		if w.busy[host] {
			continue
		}
		debt := max(w.debts[a.ID].Sub(now), 0)
		if left := debt - (someWalks-1)*aWhile; left > 0 {
			if wait == 0 || left < wait {
				wait = left
			}
			continue
		}
		w.waiting = slices.Delete(w.waiting, i, i+1)
		w.busy[host], w.debts[a.ID] = true, now.Add(debt+aWhile)
		signal(w.news) // the other crawler may have work too
		return a, 0
	}
	return nil, wait
}

// done ends the crawl of an actor and frees its host.
func (w *walks) done(by *activitypub.Actor) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.busy, activitypub.HostOf(by.ID))
	signal(w.news)
}
