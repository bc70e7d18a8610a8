package actors

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/network/fetch"
)

const (
	// cacheTTL is the cache lifetime, as in PeerTube (ACTIVITY_PUB.ACTOR_REFRESH_INTERVAL).
	cacheTTL = 48 * time.Hour
	// refetchInterval is the minimum interval between two fetches of the same cache entry.
	// goneRefetchInterval replaces it for deleted actors, because large instances broadcast
	// thousands of account deletions.
	refetchInterval, goneRefetchInterval = time.Minute, 10 * time.Minute

	// maxNames and maxBytes limit a cache's number of entries and its total size. A PeerTube actor
	// takes 2 kB.
	maxNames, maxBytes = 8192, 8 << 20
	// maxFailed limits the separate cache of failed lookups, so that made-up names cannot evict
	// valid entries.
	maxFailed = 1024
	// entryOverhead is an entry's size in bytes besides its name and value.
	entryOverhead = 400
)

// cache is an LRU cache of remote lookups by name. It is safe for concurrent use.
type cache[V any] struct {
	now func() time.Time

	mu         sync.Mutex
	recent     simplelru.LRUCache[string, *entry[V]] // entries with a value
	failed     simplelru.LRUCache[string, *entry[V]] // entries without a value
	totalBytes int                                   // total size of the entries in the recent LRU
	inFlight   map[string]chan struct{}              // fetches in progress; closed when done
}

// entry is the cached result of looking up one name.
type entry[V any] struct {
	name        string
	value       V
	hasValue    bool
	valueBytes  int
	storedAt    time.Time // when value was fetched
	stale       bool      // invalidated
	attemptedAt time.Time // time of the last fetch
	err         error     // result of the last fetch
}

func newCache[V any](now func() time.Time) *cache[V] {
	c := &cache[V]{now: now, inFlight: map[string]chan struct{}{}}
	// NewLRU fails only if the size is not positive.
	// The callback keeps totalBytes correct whenever an entry leaves the recent LRU.
	c.recent, _ = simplelru.NewLRU(maxNames, func(_ string, e *entry[V]) { c.totalBytes -= e.size() })
	c.failed, _ = simplelru.NewLRU[string, *entry[V]](maxFailed, nil)
	return c
}

// get returns the cached value for name. On a cache miss it calls fetchFunc, which returns a value
// and its size in bytes. Setting refresh requests a refetch even if a value is cached.
func (c *cache[V]) get(ctx context.Context, name string, refresh bool, fetchFunc func(context.Context) (V, int, error)) (V, error) {
	for {
		c.mu.Lock()
		if value, err, ok := c.cachedLocked(name, refresh); ok {
			c.mu.Unlock()
			return value, err
		}
		done := c.inFlight[name]
		if done == nil {
			done = make(chan struct{})
			c.inFlight[name] = done
			c.mu.Unlock()
			c.fetch(ctx, name, done, fetchFunc)
		} else {
			c.mu.Unlock()
		}
		select {
		case <-done:
			// The next iteration returns the result from the cache. If the fetching caller was
			// canceled, nothing was cached, and that iteration fetches again.
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			var zero V
			return zero, context.Cause(ctx)
		}
	}
}

// fetch runs a fetch and caches its result, unless it failed after ctx ended.
func (c *cache[V]) fetch(ctx context.Context, name string, done chan struct{}, fetchFunc func(context.Context) (V, int, error)) {
	defer close(done)
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.inFlight, name)
	}()
	value, sizeBytes, err := fetchFunc(ctx)
	if err == nil || ctx.Err() == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.store(name, value, sizeBytes, err)
	}
}

// getCached returns the cached value without fetching. The ok result is true if get would not fetch
// either, because a value or an error is cached.
func (c *cache[V]) getCached(name string, refresh bool) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, _, ok = c.cachedLocked(name, refresh)
	return value, ok
}

// cachedLocked returns the cached result for name. ok is false if a fetch is due. The caller must
// hold mu.
func (c *cache[V]) cachedLocked(name string, refresh bool) (value V, _ error, ok bool) {
	e := c.peek(name)
	if e == nil {
		return value, nil, false
	}
	now := c.now()
	needsFetch := refresh || e.stale || !e.hasValue || now.Sub(e.storedAt) >= cacheTTL
	// Fetches of one name are rate-limited. If a fetch is needed and allowed, report a cache miss.
	// Otherwise continue with the cached result, even if it is out of date.
	if needsFetch && now.Sub(e.attemptedAt) >= e.minFetchInterval() {
		return value, nil, false
	}
	c.lruFor(e).Get(name) // mark as recently used
	// The last fetch failed. An older value is still usable unless the caller asked for a fresh
	// value.
	if e.err != nil && (refresh || !e.hasValue) {
		return value, e.err, true
	}
	return e.value, nil, true
}

func (e *entry[V]) minFetchInterval() time.Duration {
	if fetch.IsGone(e.err) {
		return goneRefetchInterval
	}
	return refetchInterval
}

// put caches a value that was obtained without a fetch.
func (c *cache[V]) put(name string, value V, sizeBytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.store(name, value, sizeBytes, nil)
}

// store caches a result. A temporary error keeps the previous value. The caller must hold mu.
func (c *cache[V]) store(name string, value V, sizeBytes int, err error) {
	e := &entry[V]{name: name}
	if old := c.peek(name); old != nil {
		c.lruFor(old).Remove(name)
		e = old
	}
	now := c.now()
	e.attemptedAt, e.err = now, err
	if err == nil || !fetch.Temporary(err) {
		// A success replaces the previous value, and a permanent error removes it.
		e.value, e.valueBytes, e.hasValue = value, sizeBytes, err == nil
		e.storedAt, e.stale = now, false
	}
	c.lruFor(e).Add(name, e)
	if e.hasValue {
		c.totalBytes += e.size()
	}
	for c.totalBytes > maxBytes {
		c.recent.RemoveOldest()
	}
}

// lruFor returns the LRU that should hold e.
func (c *cache[V]) lruFor(e *entry[V]) simplelru.LRUCache[string, *entry[V]] {
	if e.hasValue {
		return c.recent
	}
	return c.failed
}

// peek returns the entry for name, or nil, without marking it as used. The caller must hold mu.
func (c *cache[V]) peek(name string) *entry[V] {
	e, ok := c.recent.Peek(name)
	if !ok {
		e, _ = c.failed.Peek(name)
	}
	return e
}

func (e *entry[V]) size() int { return e.valueBytes + entryOverhead + len(e.name) }

// lastKnown returns the cached value for name, however old, unless it was invalidated.
func (c *cache[V]) lastKnown(name string) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.peek(name)
	if e == nil {
		return value, false
	}
	return e.value, e.hasValue && !e.stale
}

// invalidate marks the entry for name as stale, so that it is refetched when it is next needed.
func (c *cache[V]) invalidate(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.peek(name); e != nil {
		e.stale = true
	}
}
