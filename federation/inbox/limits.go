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
	// An address may make maxRequests requests per requestWindow, as in PeerTube.
	maxRequests, requestWindow = 500, 10 * time.Second
	// maxBodiesPerAddress limits an address's concurrent requests. Bodies larger than largeBodySize
	// bytes have lower limits, per address and in total, because a slow upload holds memory.
	maxBodiesPerAddress, maxLargePerAddress, maxLargeTotal, largeBodySize = 64, 4, 32, 64 << 10

	// Verifying an unknown signer requires fetching its key from a host that the sender chooses.
	// The keyRate constants limit fetches per keyRateWindow, and the keyFetches constants limit
	// concurrent fetches. One address or site (an IPv6 /48) that forges key IDs cannot exhaust a
	// host's allowance or the total. Some capacity is reserved for hosts that have a follow
	// relationship with this instance.
	keyRateByAddress, keyRateBySite, keyRateByHost, keyRateWindow                                    = 60, 120, 240, time.Minute
	keyFetchesPerAddress, keyFetchesPerSite, keyFetchesPerHost, keyFetchesUnrelated, keyFetchesTotal = 4, 16, 4, 48, 64

	// maxActivePerHost activities per host are processed concurrently, and up to maxWaiting more
	// may wait for at most queueTimeout. PeerTube sends 30 at once and times out after 7 s.
	maxActivePerHost, maxWaiting, queueTimeout = 4, 100, 5 * time.Second

	// maxFollows limits the follow, mirror and report activities from a host, and from an address,
	// per followWindow. Each of these activities costs a separate write on every node, whereas
	// video updates are batched. Addresses are limited too because host names are cheap to create.
	maxFollows, followWindow = 60, time.Minute

	// maxComments limits the comments and ratings, including their removal, from an address per
	// commentWindow. These are also written individually. The activity handler (Options.Taker)
	// enforces a separate limit per host.
	maxComments, commentWindow = 600, time.Minute

	// maxEntries limits the entries in each table, which take 50 to 120 bytes each.
	maxEntries = 16384
)

// putBounded sets a value in a bounded table. If the table is full it evicts an arbitrary entry, so
// that an attacker cannot choose the evicted entry.
func putBounded[K comparable, V any](table map[K]V, key K, value V) {
	if _, found := table[key]; !found && len(table) >= maxEntries {
		for victim := range table {
			delete(table, victim)
			break
		}
	}
	table[key] = value
}

// newLimiter returns a limiter that allows the given number of events per period for each key.
func newLimiter(limit int, period time.Duration) *keyed.Limiter[uint64] {
	return keyed.NewLimiter[uint64](limit, period/time.Duration(limit), maxEntries)
}

// slotTable is a non-blocking semaphore per key. It is safe for concurrent use.
type slotTable struct {
	mu   sync.Mutex
	used map[uint64]int
}

// acquire takes a slot for key, unless limit slots are already in use. On success the caller must
// call release.
func (t *slotTable) acquire(key uint64, limit int) (release func(), ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.used[key] >= limit {
		return nil, false
	}
	if t.used == nil {
		t.used = map[uint64]int{}
	}
	t.used[key]++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.used[key]--
		if t.used[key] == 0 {
			delete(t.used, key)
		}
	}, true
}

// slotKey is a key with its concurrency limit.
type slotKey struct {
	key   uint64
	limit int
}

// acquireAll acquires a slot for every key. If any key is at its limit, it acquires no slots.
func acquireAll(table *slotTable, keys ...slotKey) (release func(), ok bool) {
	var releases []func()
	release = func() {
		for _, releaseSlot := range releases {
			releaseSlot()
		}
	}
	for _, slot := range keys {
		releaseSlot, ok := table.acquire(slot.key, slot.limit)
		if !ok {
			release()
			return nil, false
		}
		releases = append(releases, releaseSlot)
	}
	return release, true
}

// errBusy means that a concurrency or rate limit was reached.
var errBusy = errors.New("too many concurrent requests")

// acquire waits for one of key's slots in s. Unlike slotTable.acquire, which fails at once, it
// queues. It returns errBusy if the queue is full or the wait times out. On success the caller must
// call release.
func acquire(ctx context.Context, s *keyed.Semaphore[uint64], key uint64) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	if release, err = s.Acquire(ctx, key); err != nil {
		return nil, errBusy
	}
	return release, nil
}

// hash returns a table key for the given strings. It is seeded, so clients cannot predict it.
func (in *Inbox) hash(parts ...string) uint64 {
	var h maphash.Hash
	h.SetSeed(in.seed)
	for _, s := range parts {
		_, _ = h.WriteString(s) // cannot fail
		_ = h.WriteByte(0)      // separates the parts, so that "ab", "c" differs from "a", "bc"
	}
	return h.Sum64()
}
