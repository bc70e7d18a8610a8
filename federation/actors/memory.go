package actors

import (
	"container/list"
	"context"
	"sync"
	"time"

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
	names  map[string]*list.Element // of *entry[V]
	recent list.List                // those with a value; what was used last is in front
	failed list.List                // likewise the others
	bytes  int                      // of recent
	asked  map[string]chan struct{} // closed when the answer has come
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
	return &memory[V]{now: now, names: map[string]*list.Element{}, asked: map[string]chan struct{}{}}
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
	at := m.names[name]
	if at == nil {
		return value, nil, false
	}
	e := at.Value.(*entry[V])
	now := m.now()
	wanted := fresh || e.stale || !e.has || now.Sub(e.at) >= keep
	if wanted && now.Sub(e.tried) >= e.pause() {
		return value, nil, false
	}
	m.shelf(e).MoveToFront(at)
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
	if at := m.names[name]; at != nil {
		e = m.take(at)
	}
	now := m.now()
	e.tried, e.err = now, err
	if err == nil || !fetch.Temporary(err) {
		e.value, e.has, e.bytes, e.at, e.stale = value, err == nil, bytes, now, false
	}
	m.names[name] = m.shelf(e).PushFront(e)
	if e.has {
		m.bytes += e.size()
	}
	for m.recent.Len() > maxNames || m.bytes > maxBytes {
		m.take(m.recent.Back())
	}
	for m.failed.Len() > maxFailed {
		m.take(m.failed.Back())
	}
}

// shelf is the list that an entry is in.
func (m *memory[V]) shelf(e *entry[V]) *list.List {
	if e.has {
		return &m.recent
	}
	return &m.failed
}

// take takes an entry out. The caller holds mu.
func (m *memory[V]) take(at *list.Element) *entry[V] {
	e := at.Value.(*entry[V])
	m.shelf(e).Remove(at)
	delete(m.names, e.name)
	if e.has {
		m.bytes -= e.size()
	}
	return e
}

func (e *entry[V]) size() int { return e.bytes + overhead + len(e.name) }

// last gives what was known of a name last, however old it is, unless there is something newer.
func (m *memory[V]) last(name string) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := m.names[name]
	if at == nil {
		return value, false
	}
	e := at.Value.(*entry[V])
	return e.value, e.has && !e.stale
}

// outdate has a name asked about when it is needed next.
func (m *memory[V]) outdate(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at := m.names[name]; at != nil {
		at.Value.(*entry[V]).stale = true
	}
}
