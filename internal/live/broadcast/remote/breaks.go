package remote

import (
	"context"
	"maps"
	"sync"
	"time"

	"shoal/internal/live/broadcast"
)

const (
	// breakCacheTime is how long the ingest node's answer is shared between viewers.
	breakCacheTime = time.Second
	// breakTimeout limits the request to the ingest node. It is short because viewers wait for the
	// reply, even when the ingest node has just failed.
	breakTimeout = 300 * time.Millisecond
)

// breakCache caches whether a broadcast's ingest node reports it as interrupted. The key is the
// broadcast's session UUID.
type breakCache struct {
	mu      sync.Mutex
	entries map[string]breakEntry
}

// breakEntry is one cached request to an ingest node. The first call of interrupted sends the
// request, and all calls share its result.
type breakEntry struct {
	fetchedAt   time.Time
	interrupted func() bool
}

// Interrupted reports whether a broadcast is waiting for its encoder. For another node's broadcast
// without recent media, it asks that node.
func (ctl *Controller) Interrupted(s *broadcast.Status) bool {
	isRemote := s.Node != "" && s.Node != ctl.o.Self
	hasRecentMedia := time.Since(s.Info.Updated) < breakCacheTime
	if s.State != broadcast.Running || !isRemote || hasRecentMedia {
		return s.State == broadcast.Interrupted
	}
	node, id, session := s.Node, s.ID, s.Session
	c := &ctl.breaks
	c.mu.Lock()
	maps.DeleteFunc(c.entries, func(_ string, entry breakEntry) bool { return time.Since(entry.fetchedAt) > breakCacheTime })
	entry, ok := c.entries[session]
	if !ok {
		entry = breakEntry{time.Now(), sync.OnceValue(func() bool {
			ctx, cancel := context.WithTimeout(context.Background(), breakTimeout)
			defer cancel()
			h, err := ctl.fetchHealth(ctx, node, id)
			return err == nil && h.Session == session && h.State == broadcast.Interrupted
		})}
		if c.entries == nil {
			c.entries = map[string]breakEntry{}
		}
		c.entries[session] = entry
	}
	c.mu.Unlock()
	return entry.interrupted()
}
