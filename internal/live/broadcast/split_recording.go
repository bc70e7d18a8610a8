package broadcast

import (
	"context"
	"errors"
	"sync"
	"time"
)

// splitRecording is a recording whose rollover has not been committed yet. A rollover ends the
// previous session's recording as a replay, and continues the broadcast as the next session. Until
// the commit, the two recordings can still be joined again.
//
// Everything that waits for the disk runs on its own goroutine. A disk that hangs in the middle of
// a rollover therefore delays only the commit, and keeps no encoder out.
type splitRecording struct {
	Recording // the recording of the next session
	recorder  Recorder

	split  Split         // its field Recorded is valid once closed is closed
	closed chan struct{} // closed when the previous session's recording is finished

	mu     sync.Mutex
	rejoin *rejoin // nil until Finish is called, and after it has failed
}

// rejoin is one attempt to join the two recordings of an abandoned rollover.
type rejoin struct {
	done  chan struct{} // closed when the other fields are valid
	whole *Recorded
	err   error
}

// newSplitRecording starts to finish the previous session's recording, by calling finishPrevious.
func newSplitRecording(next Recording, recorder Recorder, split Split, finishPrevious func() Recorded) *splitRecording {
	r := &splitRecording{Recording: next, recorder: recorder, split: split, closed: make(chan struct{})}
	go func() {
		defer close(r.closed)
		r.split.Recorded = finishPrevious()
	}()
	return r
}

// awaitPrevious reports whether the previous session's recording is finished within the timeout.
func (r *splitRecording) awaitPrevious(ctx context.Context, timeout time.Duration) bool {
	select {
	case <-r.closed:
		return true
	default:
	}
	select {
	case <-r.closed:
		return true
	case <-ctx.Done():
	case <-time.After(timeout):
	}
	return false
}

// Finish abandons the rollover and returns the whole recording. If ctx ends first, the work
// continues, and a later call returns its result.
func (r *splitRecording) Finish(ctx context.Context) (*Recorded, error) {
	attempt := r.startRejoin(context.WithoutCancel(ctx))
	select {
	case <-attempt.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if attempt.err != nil {
		r.mu.Lock()
		r.rejoin = nil // the next call tries again
		r.mu.Unlock()
	}
	return attempt.whole, attempt.err
}

// startRejoin returns the current attempt, which it starts if there is none.
func (r *splitRecording) startRejoin(ctx context.Context) *rejoin {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rejoin != nil {
		return r.rejoin
	}
	attempt := &rejoin{done: make(chan struct{})}
	r.rejoin = attempt
	go func() {
		defer close(attempt.done)
		_, finishErr := r.Recording.Finish(ctx)
		<-r.closed
		whole, err := r.recorder.Recover(ctx, r.split.Session)
		attempt.whole, attempt.err = whole, errors.Join(finishErr, err)
	}()
	return attempt
}
