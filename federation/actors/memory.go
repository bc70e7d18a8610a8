package actors

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/network/fetch"
)

const (
	// keep is the cache lifetime, as in PeerTube (ACTIVITY_PUB.ACTOR_REFRESH_INTERVAL).
	keep = 48 * time.Hour
	// pause is the minimum interval between fetches of a name. patience replaces it for deleted
	// actors, because large instances broadcast thousands of account deletions.
	pause, patience = time.Minute, 10 * time.Minute

	// maxNames and maxBytes limit a cache. A PeerTube actor takes 2 kB.
	maxNames, maxBytes = 8192, 8 << 20
	// maxFailed limits the separate cache of failed lookups, so that made-up names cannot evict
	// valid entries.
	maxFailed = 1024
	// overhead is an entry's size in bytes besides its name and value.
	overhead = 400
)

// memory is an LRU cache of remote lookups by name. It is safe for concurrent use.
type memory[V any] struct {
	now func() time.Time

	mu     sync.Mutex
	recent *simplelru.LRU[string, *entry[V]] // entries with a value
	failed *simplelru.LRU[string, *entry[V]] // entries without one
	bytes  int                               // total size of recent
	asked  map[string]chan struct{}          // fetches in progress; closed when done
}

// entry is the cached state of a name.
type entry[V any] struct {
	name  string
	value V
	has   bool
	bytes int
	at    time.Time // when value was fetched
	stale bool      // invalidated
	tried time.Time // time of the last fetch
	err   error     // result of the last fetch
}

func newMemory[V any](now func() time.Time) *memory[V] {
	m := &memory[V]{now: now, asked: map[string]chan struct{}{}}
	// NewLRU fails only if the size is not positive.
	m.recent, _ = simplelru.NewLRU(maxNames, func(_ string, e *entry[V]) { m.bytes -= e.size() })
	m.failed, _ = simplelru.NewLRU[string, *entry[V]](maxFailed, nil)
	return m
}

// get returns the cached value for name, or calls ask, which returns a value and its size in bytes.
// fresh requests a refetch even if a value is cached.
func (m *memory[V]) get(ctx context.Context, name string, fresh bool, ask func(context.Context) (V, int, error)) (V, error) {
	for {
		m.mu.Lock()
		if value, err, ok := m.known(name, fresh); ok {
			m.mu.Unlock()
			return value, err
		}
		answered := m.asked[name]
		if answered == nil {
			answered = make(chan struct{})
			m.asked[name] = answered
			m.mu.Unlock()
			m.ask(ctx, name, answered, ask)
		} else {
			m.mu.Unlock()
		}
		select {
		case <-answered: // if the fetching caller was canceled, the loop fetches again
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			var none V
			return none, context.Cause(ctx)
		}
	}
}

// ask runs a fetch and caches its result, unless it failed after ctx ended.
func (m *memory[V]) ask(ctx context.Context, name string, answered chan struct{}, ask func(context.Context) (V, int, error)) {
	defer close(answered)
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.asked, name)
	}()
	value, bytes, err := ask(ctx)
	if err == nil || ctx.Err() == nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.learn(name, value, bytes, err)
	}
}

// near reports whether get would return a value or an error without fetching, and returns the
// value.
func (m *memory[V]) near(name string, fresh bool) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	value, _, ok = m.known(name, fresh)
	return value, ok
}

// known returns the cached result for name. ok is false if a fetch is due. The caller must hold mu.
func (m *memory[V]) known(name string, fresh bool) (value V, _ error, ok bool) {
	e := m.peek(name)
	if e == nil {
		return value, nil, false
	}
	now := m.now()
	wanted := fresh || e.stale || !e.has || now.Sub(e.at) >= keep
	if wanted && now.Sub(e.tried) >= e.pause() {
		return value, nil, false
	}
	m.shelf(e).Get(name) // mark as recently used
	if e.err != nil && (fresh || !e.has) {
		return value, e.err, true
	}
	return e.value, nil, true
}

func (e *entry[V]) pause() time.Duration {
	if fetch.Gone(e.err) {
		return patience
	}
	return pause
}

// put caches a value that was obtained without a fetch.
func (m *memory[V]) put(name string, value V, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.learn(name, value, bytes, nil)
}

// learn caches a result. A temporary error keeps the previous value. The caller must hold mu.
func (m *memory[V]) learn(name string, value V, bytes int, err error) {
	e := &entry[V]{name: name}
	if old := m.peek(name); old != nil {
		m.shelf(old).Remove(name)
		e = old
	}
	now := m.now()
	e.tried, e.err = now, err
	if err == nil || !fetch.Temporary(err) {
		e.value, e.has, e.bytes, e.at, e.stale = value, err == nil, bytes, now, false
	}
	m.shelf(e).Add(name, e)
	if e.has {
		m.bytes += e.size()
	}
	for m.bytes > maxBytes {
		m.recent.RemoveOldest()
	}
}

// shelf returns the LRU that e belongs in.
func (m *memory[V]) shelf(e *entry[V]) *simplelru.LRU[string, *entry[V]] {
	if e.has {
		return m.recent
	}
	return m.failed
}

// peek returns the entry for name, or nil, without marking it as used. The caller must hold mu.
func (m *memory[V]) peek(name string) *entry[V] {
	e, ok := m.recent.Peek(name)
	if !ok {
		e, _ = m.failed.Peek(name)
	}
	return e
}

func (e *entry[V]) size() int { return e.bytes + overhead + len(e.name) }

// last returns the cached value for name, however old, unless it was invalidated.
func (m *memory[V]) last(name string) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.peek(name)
	if e == nil {
		return value, false
	}
	return e.value, e.has && !e.stale
}

// outdate invalidates name, so that it is refetched when it is next needed.
func (m *memory[V]) outdate(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.peek(name); e != nil {
		e.stale = true
	}
}
