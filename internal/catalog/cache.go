package catalog

import "sync"

// memo is a bounded cache of values that were read at one index of the replicated state.
type memo[K comparable, V any] struct {
	limit int

	mu     sync.Mutex
	index  uint64
	values map[K]V
}

// get returns the value cached for key at this index.
func (m *memo[K, V]) get(index uint64, key K) (V, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.index != index {
		var none V
		return none, false
	}
	v, ok := m.values[key]
	return v, ok
}

// put caches a value. It clears the cache if the index is newer or the cache is full.
func (m *memo[K, V]) put(index uint64, key K, v V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if index < m.index {
		return
	}
	if index > m.index || m.values == nil || len(m.values) >= m.limit {
		m.index, m.values = index, make(map[K]V)
	}
	m.values[key] = v
}
