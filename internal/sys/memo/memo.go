// Package memo caches values that are derived from the replicated state, until that state changes.
package memo

import "sync"

// Cache holds values for one index (version) of the state. It is safe for concurrent use, and
// callers must not modify its values. It is an interface because every package that can reach a
// generic struct compiles its methods again.
type Cache[K comparable, V any] interface {
	Get(index uint64, key K) (value V, ok bool)
	Put(index uint64, key K, v V)
}

// New returns a Cache for up to limit values.
func New[K comparable, V any](limit int) Cache[K, V] { return &memo[K, V]{limit: limit} }

// Load returns the value cached for key, or else calls read and caches its result if it succeeds.
func Load[K comparable, V any](c Cache[K, V], index uint64, key K, read func() (V, error)) (V, error) {
	if v, ok := c.Get(index, key); ok {
		return v, nil
	}
	v, err := read() // sees at least the state at index
	if err == nil {
		c.Put(index, key, v)
	}
	return v, err
}

// memo implements Cache. A hit takes no lock, because the cache is on the media path: a media
// token's user is looked up for every chunk that a viewer receives.
type memo[K comparable, V any] struct {
	limit  int
	values sync.Map // from K to memoValue[V]

	mu    sync.Mutex // serializes Put, and guards index and count
	index uint64
	count int
}

type memoValue[V any] struct {
	index uint64
	value V
}

// Get returns the value cached for key at this index.
func (m *memo[K, V]) Get(index uint64, key K) (value V, ok bool) {
	cached, _ := m.values.Load(key)
	if v, ok := cached.(memoValue[V]); ok && v.index == index {
		return v.value, true
	}
	return value, false
}

// Put caches a value. It clears the cache if the index is newer or the cache is full.
func (m *memo[K, V]) Put(index uint64, key K, v V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if index < m.index {
		return
	}
	if index > m.index || m.count >= m.limit {
		m.index, m.count = index, 0
		m.values.Clear()
	}
	if _, replaced := m.values.Swap(key, memoValue[V]{index, v}); !replaced {
		m.count++
	}
}
