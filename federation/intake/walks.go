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
	// walksWaiting is how many actors may wait until it is gone through what they have. An admin follows them one by one.
	walksWaiting = 1000
	// An actor can say again and again that we may follow it, and each time it is gone through what it has: some times at once, as when
	// an admin tries things out, then once in a while.
	someWalks = 3
	aWhile    = 20 * time.Minute
)

// walks are those through whose videos it is to be gone: of a host one at a time, so that it keeps nobody else waiting. Safe for
// concurrent use.
type walks struct {
	mu      sync.Mutex
	waiting []*activitypub.Actor
	busy    map[string]bool      // hosts
	debts   map[string]time.Time // by actor: each walk adds a while, which passes

	news chan struct{} // has one when there may be something to do
}

func newWalks() *walks {
	return &walks{busy: map[string]bool{}, debts: map[string]time.Time{}, news: make(chan struct{}, 1)}
}

// add has it gone through what an actor has. One that waits already goes on doing so.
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

// next gives the first whose turn it is. If there is none, it says how long it is until there is one; 0 for not before there are news.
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
		signal(w.news) // the other crawler may have something to do, too
		return a, 0
	}
	return nil, wait
}

// done says that it was gone through what an actor has.
func (w *walks) done(by *activitypub.Actor) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.busy, activitypub.HostOf(by.ID))
	signal(w.news)
}
