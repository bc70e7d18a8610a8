package capacity

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	refusalWindow = time.Hour
	maxRefusals   = 10_000 // about 2 MB; the count stops there
)

// refusals counts the people whom each limit has refused, however often they retry. It keeps only
// hashes, whose seed is lost when the process ends.
//
// Many people can share an address, so each open page that shows "The server is full" counts as one
// person. A media player or a download has no such page, so its address counts as one person.
type refusals struct {
	seed maphash.Seed

	mu     sync.Mutex
	latest simplelru.LRUCache[refusal, time.Time]
	lastAt map[Kind]time.Time // when each limit last refused anyone
}

type refusal struct {
	kind    Kind
	address uint64 // hash of the IP address
	page    uint64 // hash of the page's ID; 0 for a request for media
}

func newRefusals() *refusals {
	latest, _ := simplelru.NewLRU[refusal, time.Time](maxRefusals, nil) // the size is valid
	return &refusals{seed: maphash.MakeSeed(), latest: latest, lastAt: map[Kind]time.Time{}}
}

// add records a refusal. The page's ID is empty for a request for media.
func (r *refusals) add(kind Kind, from netip.Addr, page string) {
	key := refusal{kind: kind, address: maphash.Comparable(r.seed, from.Unmap())}
	if page != "" {
		key.page = maphash.String(r.seed, page)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.latest.Add(key, now)
	r.lastAt[kind] = now
}

// expire forgets the refusals that are older than refusalWindow.
func (r *refusals) expire(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		_, at, ok := r.latest.GetOldest()
		if !ok || now.Sub(at) <= refusalWindow {
			return
		}
		r.latest.RemoveOldest()
	}
}

// count returns the number of people for each limit.
func (r *refusals) count() map[Kind]int {
	r.mu.Lock()
	all := r.latest.Keys()
	r.mu.Unlock()

	// First count each address that requested media. Then replace such an address with its pages,
	// if it has any, so that nobody is counted twice.
	people := map[refusal]bool{}
	for _, key := range all {
		if key.page == 0 {
			people[key] = true
		}
	}
	for _, key := range all {
		if key.page != 0 {
			delete(people, refusal{kind: key.kind, address: key.address})
			people[refusal{kind: key.kind, page: key.page}] = true // a page's address may change
		}
	}
	counts := map[Kind]int{}
	for key := range people {
		counts[key.kind]++
	}
	return counts
}

// HasRefused reports whether a limit has refused anyone within the given time.
func (l *Limiter) HasRefused(kind Kind, within time.Duration) bool {
	l.refusals.mu.Lock()
	defer l.refusals.mu.Unlock()
	return time.Since(l.refusals.lastAt[kind]) < within
}

// CountWaiting counts a guest whose page shows that the node is full, and who therefore requests no
// media. The page's ID must not be empty. CountWaiting does nothing if the guest would be admitted.
func (l *Limiter) CountWaiting(v Viewer, page string) {
	l.mu.Lock()
	kind := l.refusingLimit(v)
	l.mu.Unlock()
	if kind != "" {
		l.refusals.add(kind, v.From, page)
	}
}
