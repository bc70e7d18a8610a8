package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/streamconfig"
)

// errWithdrawn is the result of Job.Authorize for a job that the current state does not call for.
var errWithdrawn = errors.New("the job's setting has changed, or waits for review")

// snapshot is what one version of the replicated state requires of all jobs. It is immutable.
//
// A job's setting may hold a "grant": a key, link or address that gives access or receives data.
// The job must not run while that grant waits for an administrator's review (see package grants).
//
// The settings and the waiting grants come from the same transaction. A revoked grant no longer
// waits, so an older setting together with a newer list of waiting grants would allow what neither
// state did.
type snapshot struct {
	index   uint64
	entries []streamconfig.Entry
	plans   []plan // decoded from entries
	waiting grants.Waiting
}

// current returns the snapshot of the current state. It is cheap while the state is unchanged.
func (s *Supervisor) current(ctx context.Context) (*snapshot, error) {
	last := s.latest.Load()
	index := s.store.Index() // read first, so that the queries see at least this state
	if last != nil && last.index == index {
		return last, nil
	}
	next := &snapshot{index: index}
	err := s.store.Read(ctx, func(q state.Querier) (err error) {
		next.entries, err = streamconfig.ReadAll(ctx, q)
		if err != nil {
			return err
		}
		next.waiting, err = s.review.Read(ctx, q)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the streams' settings: %w", err)
	}
	if last != nil && slices.Equal(last.entries, next.entries) {
		next.plans = last.plans
	} else {
		next.plans = s.decode(next.entries)
	}
	s.latest.CompareAndSwap(last, next) // if another goroutine was faster, the next call compares its index
	return next, nil
}

// awaitsReview reports whether one of a plan's jobs must not run yet, because its grant waits for
// review.
func (p plan) awaitsReview(waiting grants.Waiting, part string) bool {
	return p.grants != nil && waiting.Has(p.grants.Name, string(p.Stream), part)
}

// Authorize returns nil if the current replicated state still calls for the job. A job must call it
// each time it sends something, after it has obtained the data. The supervisor alone would stop the
// job too late, because the change that withdraws a job can also be the one that lets media reach it.
//
// If the job is withdrawn, Authorize also cancels its context. It is cheap while the state is
// unchanged. A Job that no Supervisor has started is always authorized.
func (j *Job) Authorize(ctx context.Context) error {
	if j.supervisor == nil {
		return nil
	}
	now, err := j.supervisor.current(ctx)
	if err != nil {
		return err
	}
	p := findPlan(now.plans, j.id.stream, j.id.name)
	wanted, exists := p.parts[j.id.part]
	switch {
	case !exists:
		j.cancel(ErrFinished) // the job was turned off
		return errWithdrawn
	case wanted.version != j.version, p.awaitsReview(now.waiting, j.id.part):
		j.cancel(nil)
		return errWithdrawn
	}
	return nil
}
