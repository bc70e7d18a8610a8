package playout

import (
	"maps"
	"sync"
	"time"

	"shoal/ingest/internal/rotation"
)

// listLifetime is how long a playlist stays in memory without being used.
const listLifetime = time.Hour

// Cache holds a stream's playlists, which are slow to read. It is safe for concurrent use.
type Cache struct {
	mu    sync.Mutex
	lists map[string]*CachedList
}

// CachedList is the playable part of a playlist.
type CachedList struct {
	*rotation.List
	Version any // the inputs of the list, which the caller compares to detect a change
	Loaded  time.Time
	used    time.Time
}

// Get returns the list that was cached under key, or nil.
func (c *Cache) Get(key string) *CachedList {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.lists[key]
	if l != nil {
		l.used = time.Now()
	}
	return l
}

// Put caches a list, and drops the lists that have not been used for listLifetime.
func (c *Cache) Put(key string, l *rotation.List, version any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lists == nil {
		c.lists = map[string]*CachedList{}
	}
	maps.DeleteFunc(c.lists, func(_ string, l *CachedList) bool { return time.Since(l.used) > listLifetime })
	c.lists[key] = &CachedList{List: l, Version: version, Loaded: time.Now(), used: time.Now()}
}

// Clear drops all lists.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lists = nil
}
