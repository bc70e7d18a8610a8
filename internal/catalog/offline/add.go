package offline

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/effect/loss"
	"shoal/internal/sys/effect/precondition"
)

// This file adds a command to the queue of a node that has no quorum. The command is first tried in
// the preview, which is the committed state with the queue applied on top. It is stored, as an
// entry, only if it succeeds there.
//
// A withdrawal is a change that takes content or access away, such as making a video private. The
// queue accepts a withdrawal even when it is too full for other changes.

// addition is an entry on its way into the queue.
type addition struct {
	entry
	rule   rule
	before snapshot       // the entry's video before the command
	found  effect.Finding // whether the command withdraws content or access
	room   int64          // free bytes in the journal

	value         any  // the command's result
	changesAccess bool // the command has changed who may watch a video, or its trim
}

// add queues a command if it succeeds on this node, and returns its result once it is on the disk.
func (q *Queue) add(ctx context.Context, c state.Command, r rule, user int64, admitted admission) (any, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := loss.Check(ctx, c, q.trial); err != nil {
		return nil, err
	}
	c, r, err := q.queuedForm(ctx, c, r, user)
	if err != nil {
		return nil, err
	}
	a, err := q.newAddition(ctx, c, r, user)
	if err != nil {
		return nil, err
	}
	// Check the request's preconditions, such as the user's permission. This must follow
	// newAddition, which records the user's credential and the stream's audience in the entry
	// (entry.Guard). This check then sees any change from before that record, and the cluster sees
	// any later one when it compares the record with its own state.
	err = precondition.Locally(ctx, q, c, func() error { return q.extend(ctx, a, admitted) })
	// A full queue need not store the repeat of a withdrawal. Write the queue to the disk again,
	// because the first attempt may have failed to do so.
	if errors.Is(err, ErrFull) && a.found == effect.AlreadyWithdrawn {
		return a.value, q.save(withdrawal)
	}
	if err != nil {
		return nil, err
	}
	// Cut the connections that carry media out of the venue, because the nodes outside still apply
	// the old access rules. The connections can reopen once the queue is committed.
	if a.changesAccess {
		q.gate.resetAll()
	}
	if err := q.save(r.priority(a.found)); err != nil {
		return nil, err
	}
	return a.value, nil
}

// trial calls f with the committed state and the queue. The caller must hold q.mu.
func (q *Queue) trial(f func(state.Trial) error) error {
	if len(q.entries()) == 0 {
		return q.Trial(nil, f)
	}
	return q.Trial(q.latest(), f)
}

// A rebaser is an edit that has a detailed version for the queue. That version tells the cluster
// what the user has changed, so that a conflict with the cluster's own changes can be resolved.
type rebaser interface {
	// Queued returns the detailed version for the given state, or nil if the edit can be queued as
	// it is. That version comes from a later release than the edit. Calling Older on it, once or
	// repeatedly, must lead back to the edit.
	Queued(state.Querier) (state.Command, error)
}

// queuedForm returns the command to queue for c, and its rule. That is c itself, unless c is a
// user's edit with a detailed version (see rebaser) that every node knows. The caller must hold
// q.mu.
func (q *Queue) queuedForm(ctx context.Context, c state.Command, r rule, user int64) (state.Command, rule, error) {
	edit, ok := c.(rebaser)
	if !ok || user == 0 { // user 0 marks an automatic change
		return c, r, nil
	}
	var detailed state.Command
	err := q.readCurrent(ctx, func(db state.Querier) (err error) {
		detailed, err = edit.Queued(db)
		return err
	})
	if err != nil {
		return c, r, err
	}
	if detailed == nil {
		return c, r, nil
	}
	// During an upgrade, step back to a version that older nodes tolerate inside an entry.
	detailed = q.attachableForm(detailed)
	// If some node cannot apply that version yet, queue the plain edit. The rule then carries the
	// detailed version in r.newer, for newAddition.
	if !q.isActive(detailed) {
		return c, r.withNewer(detailed.(Newer)), nil
	}
	r, _ = ruleOf(detailed)
	return detailed, r, nil
}

// newAddition returns a command's entry for the current state. The caller must hold q.mu.
func (q *Queue) newAddition(ctx context.Context, c state.Command, r rule, user int64) (*addition, error) {
	e, err := q.newEntry(c)
	if err != nil {
		return nil, err
	}
	a := &addition{entry: e, rule: r}
	// Try to allocate disk space for the command and a margin, because the entry's final size is
	// not known yet.
	a.room = q.store.files.room(len(e.Command) + growthBytes/2)
	if err := q.readCurrent(ctx, func(db state.Querier) error { return a.readBefore(db, user) }); err != nil {
		return nil, err
	}
	// r.newer is set if c is queued in place of a newer command that some node cannot apply yet.
	// Store that command in the entry too, so that this node can repeat its withdrawal if the
	// cluster refuses the entry (see repeatLostWithdrawals).
	if r.newer != nil && a.found == effect.Withdrawn {
		if err := a.attach(q.Registry, r.newer); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// save writes the new entries to the disk. The priority p decides how much of the reserved disk
// space they may use. They apply even if the write fails, but perhaps only until a restart.
func (q *Queue) save(p priority) error {
	err := q.store.save(p)
	if err != nil {
		q.store.log.Error("failed to save changes made without quorum", "error", err)
		return fmt.Errorf("%w: it is not on the disk: %w", state.ErrUnknownOutcome, state.ErrNoQuorum)
	}
	return nil
}

// newEntry returns an entry that holds the encoded command. The entry gets an empty basis (the
// record of the state that it relies on) only if every node's release understands one.
func (q *Queue) newEntry(c state.Command) (e entry, err error) {
	e.addedAt = clock.Read(q.Node.Now)
	if q.hasEventCommands() {
		e.Basis = new(basis)
	}
	// The encoded time is only a placeholder, because the command is applied at the time of its batch.
	if e.Command, err = q.Registry.Encode(c, time.UnixMilli(0)); err != nil {
		return e, err
	}
	if err := e.unpack(q.Registry); err != nil {
		return e, err
	}
	return e, e.prepare()
}

// readBefore reads the state before the entry's command. It fills in the entry's video and what the
// entry relies on, takes a snapshot of the audiences, and finds out whether the command is a
// withdrawal.
func (a *addition) readBefore(db state.Querier, user int64) (err error) {
	if err := a.describe(db, a.rule, user); err != nil {
		return err
	}
	a.before, err = a.takeSnapshot(db, a.rule)
	switch {
	case err != nil:
	case a.rule.Find != nil:
		a.found, err = a.rule.Find(db)
	case a.rule.withdraws == effect.Always:
		a.found = effect.Withdrawn
	}
	return err
}

// readAfter reads the state that the entry's command has left. It records the video's title and the
// audiences that have changed, marks the entry as a withdrawal if it excludes any viewer, and
// measures the entry's final size.
func (a *addition) readAfter(ctx context.Context, db state.Querier) (err error) {
	a.Title, err = state.One(ctx, db, "title", nil, state.ScanColumn[string], `SELECT name FROM video WHERE uuid = ?`, a.Video)
	if err != nil {
		return err
	}
	a.changesAccess, err = a.recordLimits(db, a.rule, a.before)
	if err != nil {
		return err
	}
	// A change that only admits more viewers is no withdrawal.
	if a.changesAccess && a.excludesAnyViewer(a.rule, a.before) {
		a.found = effect.Withdrawn
	}
	return a.prepare()
}

// extend adds an entry to the queue in memory, if its command succeeds and there is room for it. It
// tries the command in the preview, which is the committed state with the queue applied. If the
// entry is refused, the node undoes it there.
func (q *Queue) extend(ctx context.Context, a *addition, admitted admission) error {
	next := q.store.pending.Load().Batch
	if len(next.Commands) == 0 {
		next.Queue = rand.Text() // an empty queue starts again under a new ID
	}
	a.Seq = next.lastSeq() + 1
	next.Commands = append(slices.Clip(next.Commands), a.entry)

	return q.Node.Preview(next.oldestForm(), func(db state.Querier, result any, failure error) (err error) {
		if a.value, err = lastResult(result, failure, a.rule); err != nil {
			return err
		}
		if err := a.readAfter(ctx, db); err != nil {
			return err
		}
		// The caller may have admitted the command only on condition that it withdraws something.
		if admitted == ifWithdrawal && a.found == effect.NothingWithdrawn {
			return errNeedsQuorum
		}
		next.Commands[len(next.Commands)-1] = a.entry // the preview has applied a copy
		if err := q.checkRoom(next.Commands, a.rule.priority(a.found), a.room); err != nil {
			return err
		}
		// Publish the entry before Preview returns. The preview now contains it and cannot go back
		// to the shorter queue, so the next reader must already ask for the longer one.
		q.store.publish(func(c *changes) { c.Batch.Queue, c.Batch.Commands = next.Queue, next.Commands })
		return nil
	})
}

// lastResult returns the result of the last command of a previewed batch. It returns errNeedsQuorum
// if the preview as a whole has failed, and the command's refusal if only that command has failed.
func lastResult(result any, failure error, r rule) (any, error) {
	outcomes, _ := result.([]outcome)
	if failure != nil || len(outcomes) == 0 {
		return nil, errNeedsQuorum
	}
	switch last := outcomes[len(outcomes)-1]; {
	case last.Refusal == nil:
		return last.value, nil
	case r.subject == effect.Session:
		return nil, errNeedsQuorum // only the cluster can say what becomes of the recording
	default:
		return nil, last.Refusal
	}
}
