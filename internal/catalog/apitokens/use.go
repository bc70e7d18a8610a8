package apitokens

import (
	"context"
	"time"
)

const (
	// saveInterval limits a node's writes for each token, so that a script that polls does not wear
	// out the SD card. On other nodes and after a restart, the last use can be this much too early.
	saveInterval = time.Hour
	saveTimeout  = 10 * time.Second
)

// use holds when a token was last used on this node, and when saving that was last attempted. Both
// have monotonic readings, so setting the clock does not affect them.
type use struct{ at, savedAt time.Time }

// RecordUse notes that a token has been used. It does not block.
func (s *Store) RecordUse(id int64) {
	now := time.Now()
	s.mu.Lock()
	u := s.uses[id]
	u.at = now
	isDue := now.Sub(u.savedAt) >= saveInterval
	if isDue {
		u.savedAt = now
	}
	s.uses[id] = u
	s.mu.Unlock()
	if isDue {
		select {
		case s.unsaved <- id:
		default: // the queue is full, so this use stays unsaved
		}
	}
}

// lastUse returns the later of a token's stored use and its last use on this node.
func (s *Store) lastUse(id int64, stored time.Time) time.Time {
	s.mu.Lock()
	u, ok := s.uses[id]
	s.mu.Unlock()
	if !ok {
		return stored
	}
	// Express the monotonic time of the local use in the cluster's time, like the stored one.
	local := s.now().Add(-time.Since(u.at))
	if local.Before(stored) {
		return stored
	}
	return local.UTC().Truncate(time.Millisecond)
}

// Run saves the tokens' uses until ctx ends.
func (s *Store) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-s.unsaved:
			attempt, cancel := context.WithTimeout(ctx, saveTimeout)
			// Without quorum or disk space, only this node knows of the use until a later one is saved.
			_, _ = s.proposer.Propose(attempt, saveUse{ID: id})
			cancel()
		}
	}
}
