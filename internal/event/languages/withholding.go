package languages

import (
	"context"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	// InterpreterLag is how far an interpreter may trail the speaker. For that long after an unrecorded
	// talk, they may still be translating it, so the original audio takes their place in the recording.
	InterpreterLag = 10 * time.Second
	// talkPollInterval is how often WatchTalks looks for unrecorded talks.
	talkPollInterval = time.Second
)

// Withholding knows when a stream's interpreters must not be recorded. It outlasts broadcasts, and
// every node has its own, which needs no other node's clock. It is safe for concurrent use.
type Withholding struct {
	InUnrecordedTalk func(media.LiveID) bool

	mu    sync.Mutex
	talks map[media.LiveID]observedTalk
}

// observedTalk is a stream's latest unrecorded talk, from the last check before it to the first after it.
type observedTalk struct {
	start, end time.Time
	isRunning  bool
	checkedAt  time.Time
}

// Period checks a stream's talk, and returns the latest period in which its interpreters must not be
// recorded. The times are zero if there is none.
func (w *Withholding) Period(parent media.LiveID) (from, until time.Time) {
	checkedAt := time.Now()
	isRunning := w.InUnrecordedTalk(parent)
	w.mu.Lock()
	defer w.mu.Unlock()
	talk, wasChecked := w.talks[parent]
	if !wasChecked {
		talk.checkedAt = checkedAt
	}
	now := time.Now()
	if isRunning && !talk.isRunning && talk.checkedAt.Sub(talk.end) > InterpreterLag {
		talk.start = talk.checkedAt
	}
	if isRunning || talk.isRunning {
		talk.end = now
	}
	talk.isRunning, talk.checkedAt = isRunning, checkedAt
	if w.talks == nil {
		w.talks = map[media.LiveID]observedTalk{}
	}
	w.talks[parent] = talk
	if talk.end.IsZero() {
		return time.Time{}, time.Time{}
	}
	return talk.start, talk.end.Add(InterpreterLag)
}

// isActive reports whether a stream's interpreters must not be recorded now.
func (w *Withholding) isActive(parent media.LiveID) bool {
	_, until := w.Period(parent)
	return time.Now().Before(until)
}

// WatchTalks keeps s.Withholding up to date for the streams that this node is not recording, until ctx ends.
func (s *Store) WatchTalks(ctx context.Context) error {
	for range retry.Poll(ctx, talkPollInterval) {
		snap, _ := s.load(ctx) // the next poll tries again
		for parent := range snap.byParent {
			s.Withholding.Period(parent)
		}
	}
	return nil
}
