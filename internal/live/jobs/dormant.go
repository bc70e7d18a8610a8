package jobs

import (
	"context"
	"maps"
	"time"
)

// A job is dormant while it is not needed, such as the pull of a scheduled stream between its
// events. watchTimeout is how long a request for its status keeps such a job running anyway.
const watchTimeout = time.Minute

// isDormant reports whether a plan's jobs may stay stopped: Options.Dormant reports that they are
// not needed, and nobody has requested their status within watchTimeout.
func (s *Supervisor) isDormant(ctx context.Context, p plan) bool {
	if s.dormant == nil || !s.dormant(ctx, p.Stream, p.Name) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.watchedAt[jobID{stream: p.Stream, name: p.Name}]) > watchTimeout
}

// noteWatched records a request for the status of a setting's jobs. The caller must hold s.mu.
func (s *Supervisor) noteWatched(id jobID) {
	if s.dormant == nil {
		return
	}
	maps.DeleteFunc(s.watchedAt, func(_ jobID, t time.Time) bool { return time.Since(t) > watchTimeout })
	s.watchedAt[id] = time.Now()
}
