package actors

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/network/fetch"
)

const (
	// keep is for how long an answer holds: PeerTube's (ACTIVITY_PUB.ACTOR_REFRESH_INTERVAL).
	keep = 48 * time.Hour
	// pause is how often a name is asked about at most, whoever wishes it, and patience how often one of which the answer was that
	// it is gone: large instances tell everybody of thousands of deleted accounts.
	pause, patience = time.Minute, 10 * time.Minute

	// maxNames and maxBytes bound a memory. An actor of PeerTube has 2 kB.
	maxNames, maxBytes = 8192, 8 << 20
	// maxFailed are names besides of which nothing is known: anybody can make them up, and has nobody forgotten by that.
	maxFailed = 1024
	// overhead is what a name takes beside its text and value, in bytes.
	overhead = 400
)

// memory remembers what others have answered about names. What nobody asked for longest goes first. Safe for concurrent use.
type memory[V any] struct {
	now func() time.Time

	mu     sync.Mutex
	recent *simplelru.LRU[string, *entry[V]] // those with a value
	failed *simplelru.LRU[string, *entry[V]] // the others
	bytes  int                               // of recent
	asked  map[string]chan struct{}          // closed when the answer has come
}

// entry is what is known of a name.
type entry[V any] struct {
	name  string
	value V
	has   bool
	bytes int
	at    time.Time // of value
	stale bool      // there is something newer
	tried time.Time // when it was asked last
	err   error     // what came of that
}

func newMemory[V any](now func() time.Time) *memory[V] {
	m := &memory[V]{now: now, asked: map[string]chan struct{}{}}
	// NewLRU fails only if the size is not positive.
	m.recent, _ = simplelru.NewLRU(maxNames, func(_ string, e *entry[V]) { m.bytes -= e.size() })
	m.failed, _ = simplelru.NewLRU[string, *entry[V]](maxFailed, nil)
	return m
}

// get gives what is known of a name, or asks. fresh wants to have it asked, though there is an answer. ask says how many bytes its
// answer has.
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
		case <-answered: // unless whoever asked has given up: then it is asked again
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			var none V
			return none, context.Cause(ctx)
		}
	}
}

// ask asks, and keeps the answer unless the caller has given up.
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

// near says whether get would answer without asking, be it with an error, and the answer.
func (m *memory[V]) near(name string, fresh bool) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	value, _, ok = m.known(name, fresh)
	return value, ok
}

// known gives what holds of a name; ok is false if it is time to ask. The caller holds mu.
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

// put has a name known by another way than by asking.
func (m *memory[V]) put(name string, value V, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.learn(name, value, bytes, nil)
}

// learn keeps an answer. One that may be another later leaves in force what was known. The caller holds mu.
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

// shelf is the cache that an entry is in.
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

// last gives what was known of a name last, however old it is, unless there is something newer.
func (m *memory[V]) last(name string) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.peek(name)
	if e == nil {
		return value, false
	}
	return e.value, e.has && !e.stale
}

// outdate has a name asked about when it is needed next.
func (m *memory[V]) outdate(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.peek(name); e != nil {
		e.stale = true
	}
}
