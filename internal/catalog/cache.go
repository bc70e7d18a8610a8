package catalog

import "sync"

// cache hides memo from the packages that use a Catalog, each of which would otherwise compile all
// of its instantiations again.
type cache[K comparable, V any] interface {
	get(index uint64, key K) (value V, ok bool)
	put(index uint64, key K, v V)
}

// memo is a bounded cache for query results. Its values are valid for one index (version) of the
// replicated state. A cache hit takes no lock, because the cache is on the media path: a media
// token's user is looked up for every chunk that a viewer receives.
type memo[K comparable, V any] struct {
	limit  int
	values sync.Map // from K to memoValue[V]

	mu    sync.Mutex // serializes put, and guards index and count
	index uint64
	count int
}

type memoValue[V any] struct {
	index uint64
	value V
}

// get returns the value cached for key at this index.
func (m *memo[K, V]) get(index uint64, key K) (value V, ok bool) {
	cached, _ := m.values.Load(key)
	if v, ok := cached.(memoValue[V]); ok && v.index == index {
		return v.value, true
	}
	return value, false
}

// put caches a value. It clears the cache if the index is newer or the cache is full.
func (m *memo[K, V]) put(index uint64, key K, v V) {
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
