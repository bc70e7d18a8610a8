package inbox

import (
	"context"
	"errors"
	"hash/maphash"
	"sync"
	"time"

	"shoal/internal/sys/keyed"
)

const (
	// An address may make visits requests per visitsIn, as in PeerTube.
	visits, visitsIn = 500, 10 * time.Second
	// bodiesAtOnce limits an address's concurrent requests. Bodies larger than small bytes have
	// lower limits, per address and in total, because a slow upload holds memory.
	bodiesAtOnce, largeOfAddress, largeAltogether, small = 64, 4, 32, 64 << 10

	// An unknown signer costs a key fetch from a host that the sender chooses. The first line
	// limits fetches per asksIn, and the second concurrent fetches. One address or site (an IPv6
	// /48) that forges key IDs cannot exhaust a host's allowance or the total, and unrelated hosts
	// cannot use the capacity reserved for related ones.
	asksByAddress, asksBySite, asksByHost, asksIn                          = 60, 120, 240, time.Minute
	asksOfAddress, asksOfSite, asksOfHost, asksOfStrangers, asksAltogether = 4, 16, 4, 48, 64

	// atOnce activities per host are processed concurrently, and up to waiting more may wait for at
	// most patience. PeerTube sends 30 at once and times out after 7 s.
	atOnce, waiting, patience = 4, 100, 5 * time.Second

	// letters limits the follow, mirror and report activities from a host, and from an address, per
	// lettersIn. Each costs a separate write on every node, whereas video updates are batched.
	// Addresses are limited too because host names are cheap to create.
	letters, lettersIn = 60, time.Minute

	// remarks limits the comments and ratings, including their removal, from an address per
	// remarksIn. These are also written individually. The Taker enforces the limit per host.
	remarks, remarksIn = 600, time.Minute

	// remembered limits the entries in each table, which take 50 to 120 bytes each.
	remembered = 16384
)

// put sets a value in a bounded table. If the table is full it evicts an arbitrary entry, so that
// an attacker cannot choose which.
func put[K comparable, V any](table map[K]V, key K, value V) {
	if _, has := table[key]; !has && len(table) >= remembered {
		for any := range table {
			delete(table, any)
			break
		}
	}
	table[key] = value
}

// newMeter returns a limiter that allows each key most events per period.
func newMeter(most int, period time.Duration) *keyed.Limiter[uint64] {
	return keyed.NewLimiter[uint64](most, period/time.Duration(most), remembered)
}

// places is a non-blocking semaphore per key. It is safe for concurrent use.
type places struct {
	mu    sync.Mutex
	taken map[uint64]int
}

// take acquires one of most slots for key. On success the caller must call leave.
func (p *places) take(key uint64, most int) (leave func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.taken[key] >= most {
		return nil, false
	}
	if p.taken == nil {
		p.taken = map[uint64]int{}
	}
	p.taken[key]++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.taken[key]--; p.taken[key] == 0 {
			delete(p.taken, key)
		}
	}, true
}

// place is a key with its concurrency limit.
type place struct {
	key  uint64
	most int
}

// takeAll acquires a slot for every key, or for none.
func takeAll(of *places, all ...place) (leave func(), ok bool) {
	var taken []func()
	leave = func() {
		for _, l := range taken {
			l()
		}
	}
	for _, p := range all {
		l, ok := of.take(p.key, p.most)
		if !ok {
			leave()
			return nil, false
		}
		taken = append(taken, l)
	}
	return leave, true
}

// errBusy means that a concurrency or rate limit was reached.
var errBusy = errors.New("too many concurrent requests")

// enter waits for one of key's slots, or returns errBusy if its queue is full or the wait times out.
// On success the caller must call leave.
func enter(ctx context.Context, s *keyed.Semaphore[uint64], key uint64) (leave func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if leave, err = s.Acquire(ctx, key); err != nil {
		return nil, errBusy
	}
	return leave, nil
}

// hash returns a table key for the given strings. It is seeded, so clients cannot predict it.
func (in *Inbox) hash(of ...string) uint64 {
	var h maphash.Hash
	h.SetSeed(in.seed)
	for _, s := range of {
		_, _ = h.WriteString(s) // cannot fail
		_ = h.WriteByte(0)
	}
	return h.Sum64()
}
