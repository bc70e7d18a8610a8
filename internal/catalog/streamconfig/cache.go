package streamconfig

import (
	"context"
	"sync"

	"shoal/internal/media"
)

const maxCached = 512

// cache holds the results of lookups for one index of the replicated state. Every viewer's status
// request looks up several settings.
type cache struct {
	mu      sync.Mutex
	index   uint64
	entries map[cacheKey][]Entry
}

type cacheKey struct {
	stream media.LiveID
	name   string
}

// lookup returns at most one entry, which the caller must not modify.
func (s *Store) lookup(ctx context.Context, stream media.LiveID, name string) ([]Entry, error) {
	c, key := s.cache, cacheKey{stream: stream, name: name}
	index := s.reader.Index() // read first, so that the query sees at least this state
	c.mu.Lock()
	entries, ok := c.entries[key]
	ok = ok && c.index == index
	c.mu.Unlock()
	if ok {
		return entries, nil
	}
	entries, err := s.query(ctx, `v.uuid = ? AND c.name = ?`, string(stream), name)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil || c.index != index || len(c.entries) >= maxCached {
		c.index, c.entries = index, map[cacheKey][]Entry{}
	}
	c.entries[key] = entries
	return entries, nil
}
