// Package precondition makes Raft commands depend on what their proposer has checked, such as a user's
// access or the version of a grant.
//
// A check runs on the proposing node, and names the rows on which it relies. The command carries their
// checksums, and is applied only if they are unchanged. Otherwise the check runs again.
package precondition

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/effect/loss"
)

const maxAttempts = 10

// Check returns an error if a change must not be made, and otherwise the rows that it has relied on.
// It must read only through the Querier.
type Check func(context.Context, state.Querier) ([]Rows, error)

// requirement is a Check that is attached to a context. Once released, it no longer applies. A
// "condition" is the result of running its check: the rows that it relied on, with their checksum.
type requirement struct {
	check    Check
	released atomic.Bool
}

type key struct{}

// Require returns a context in which a command is applied only if the check passes. The requirement
// ends when release is called, or when one of those commands changes the rows on which the check
// relies. Otherwise a request that removes its own user's access, such as leaving a channel's crew,
// could not propose its remaining commands.
func Require(ctx context.Context, check Check) (_ context.Context, release func()) {
	r := &requirement{check: check}
	all, _ := ctx.Value(key{}).([]*requirement)
	return context.WithValue(ctx, key{}, append(slices.Clip(all), r)), func() { r.released.Store(true) }
}

// Without returns a context that has no checks, also of losses.
func Without(ctx context.Context) context.Context {
	return context.WithValue(loss.Without(ctx), key{}, nil)
}

// requirementsOf returns the checks that apply to a command.
func requirementsOf(ctx context.Context, c state.Command) []*requirement {
	all, _ := ctx.Value(key{}).([]*requirement)
	if len(all) == 0 || isExempt(effect.Of(c)) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(r *requirement) bool { return r.released.Load() })
}

// isExempt reports whether a command skips the checks. That is so for commands that only record
// what has already happened (logs, broadcast sessions and the queue of offline changes), and for
// those that delete data to free space.
func isExempt(d effect.Declaration) bool {
	switch d.Subject {
	case effect.Log, effect.Session, effect.Queue:
		return true
	}
	return d.Withdraws == effect.FreesSpace
}

// evaluate runs the checks, and returns a condition for each.
func evaluate(ctx context.Context, r state.Reader, all []*requirement) ([]condition, error) {
	return state.Get(ctx, r, func(q state.Querier) (conditions []condition, err error) {
		for _, required := range all {
			rows, err := required.check(ctx, q)
			if err != nil {
				return nil, err
			}
			sum, err := checksum(ctx, q, rows)
			if err != nil {
				return nil, err
			}
			conditions = append(conditions, condition{Rows: rows, Checksum: sum})
		}
		return conditions, nil
	})
}

// releaseChanged ends each requirement whose rows a command has changed, so that a request's own
// change does not block its later commands. changed[i] belongs to all[i].
func releaseChanged(all []*requirement, changed []bool) {
	for i := range changed {
		if changed[i] {
			all[i].released.Store(true)
		}
	}
}

// Proposer is a state.Proposer that enforces the checks of each context.
type Proposer struct {
	// Commit is like state.Proposer.Propose. Reader must see a command once Commit has returned.
	Commit   func(context.Context, state.Command) (any, error)
	Reader   state.Reader
	Registry *state.Registry
}

// Propose implements state.Proposer. Until all nodes are upgraded, the checks run only on this node.
func (p Proposer) Propose(ctx context.Context, c state.Command) (value any, err error) {
	all := requirementsOf(ctx, c)
	if len(all) == 0 {
		return p.Commit(ctx, c)
	}
	// errChanged means that someone changed the checked rows before the commit, so check again.
	for range maxAttempts {
		value, err = p.attempt(ctx, c, all)
		if !errors.Is(err, errChanged) {
			break
		}
	}
	switch {
	case errors.Is(err, errChanged):
		err = errBusy
	case errors.Is(err, state.ErrNotYet):
		// The cluster cannot apply conditional commands yet. Check on this node, and commit the
		// command without conditions.
		err = Locally(ctx, p.Reader, c, func() (err error) {
			value, err = p.Commit(ctx, c)
			return err
		})
	}
	return value, err
}

// attempt runs the checks and commits c with their conditions. It returns errChanged if the rows
// changed between those two steps.
func (p Proposer) attempt(ctx context.Context, c state.Command, all []*requirement) (any, error) {
	wrapper, err := wrap(p.Registry, c)
	if err != nil {
		return nil, err
	}
	if wrapper.Conditions, err = evaluate(ctx, p.Reader, all); err != nil {
		return nil, err
	}
	value, err := p.Commit(ctx, wrapper)
	if err != nil {
		return nil, err
	}
	applied := value.(result)
	releaseChanged(all, applied.Changed)
	return applied.Value, nil
}

// Locally runs the checks for command c on this node only, and calls apply if they pass. It is for
// changes that cannot be committed with conditions now, such as those that are queued offline. The
// checked rows can change afterwards, so the caller must detect such a conflict itself.
func Locally(ctx context.Context, r state.Reader, c state.Command, apply func() error) error {
	all := requirementsOf(ctx, c)
	if len(all) == 0 {
		return apply()
	}
	conditions, err := evaluate(ctx, r, all)
	if err != nil {
		return err
	}
	if err := apply(); err != nil {
		return err
	}
	// End the requirements whose rows apply has changed. A failed read is ignored, because the change
	// has been made already. All requirements then simply stay active.
	changed, _ := state.Get(ctx, r, func(q state.Querier) ([]bool, error) { return findChanged(ctx, q, conditions) })
	releaseChanged(all, changed)
	return nil
}
