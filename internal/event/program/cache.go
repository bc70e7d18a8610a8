package program

import (
	"context"
	"sync"

	"shoal/internal/event/talks"
)

const maxCachedStreams = 64

// snapshot is a stream's program and replays. It is immutable.
type snapshot struct {
	talks.Program
	replays []talks.Replay
	breaks  []string // IDs of the program's entries that are breaks

	isPractice bool // Now and Next come from a rehearsal
}

// cache keeps snapshots until the replicated state changes, because every guest polls them.
type cache struct {
	mu      sync.Mutex
	index   uint64
	streams map[int64]*snapshot
}

// get returns a snapshot that is at least as new as the given index of the replicated state.
func (c *cache) get(ctx context.Context, store *talks.Store, stream int64, index uint64) (s *snapshot, err error) {
	c.mu.Lock()
	s, fresh := c.streams[stream], c.index == index
	c.mu.Unlock()
	if s != nil && fresh {
		return s, nil
	}
	s = new(snapshot)
	s.Program, err = store.Get(ctx, stream)
	if err == nil && s.Revision > 0 {
		s.replays, err = store.Replays(ctx, stream)
	}
	if err != nil {
		return nil, err
	}
	s.breaks = findBreaks(s.Talks)
	s.skipBreaks()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil || c.index != index || len(c.streams) >= maxCachedStreams {
		c.index, c.streams = index, map[int64]*snapshot{}
	}
	c.streams[stream] = s
	return s, nil
}
