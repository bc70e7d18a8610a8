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
// The settings and the waiting grants must come from the same transaction. Suppose that a waiting
// grant is revoked, which removes it from both. The old setting with the new list of waiting grants
// would then look like an approved grant.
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
	s.latest.CompareAndSwap(last, next) // may lose a race, which is harmless: each call checks the index
	return next, nil
}

// awaitsReview reports whether one of a plan's jobs must not run yet, because its grant waits for
// review. A plan is a decoded setting, and part names one of the jobs that it requires.
func (p plan) awaitsReview(waiting grants.Waiting, part string) bool {
	return p.grants != nil && waiting.Has(p.grants.Name, string(p.Stream), part)
}

// Authorize returns nil if the current replicated state still calls for the job. A job must call it
// each time it sends something, after it has obtained the data. The supervisor also stops a
// withdrawn job, but only after a moment. That could be too late, because a single change of the
// state can both withdraw a job and let media reach it.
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

// StreamKey returns the current key of the job's stream. The key can change while the job runs, so a
// job must get it for each session that it opens.
func (j *Job) StreamKey(ctx context.Context) string {
	if j.supervisor == nil {
		return j.Key
	}
	now, err := j.supervisor.current(ctx)
	if err != nil {
		return j.Key // if it is outdated, the session is refused and the job tries again
	}
	return findPlan(now.plans, j.id.stream, j.id.name).Key
}
