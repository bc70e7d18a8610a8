package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/sys/clock"
)

// A node without quorum collects commands in a queue, and keeps copies of the queues of the venue's
// other nodes (boards). This file proposes those queues to the cluster once it is reachable again.
// A batch is the Raft command that carries a queue's entries.

// commit proposes the other boards' queues and then this node's, unless it is empty and evenIfEmpty is
// false. Repeated calls apply each command once.
func (q *Queue) commit(ctx context.Context, evenIfEmpty bool) error {
	if !q.store.pending.Load().hasCommands() && !evenIfEmpty {
		return nil
	}
	if q.Node.Isolated() {
		return errNeedsQuorum
	}
	// Only one commit runs at a time, so that a slow uplink does not carry the queue several times
	// at once.
	select {
	case q.committing <- struct{}{}:
		defer func() { <-q.committing }()
	case <-ctx.Done():
		return errors.Join(errNeedsQuorum, ctx.Err())
	}
	if err := q.commitCopies(ctx); err != nil {
		return err
	}
	b := q.store.pending.Load().Batch
	if len(b.Commands) == 0 && !evenIfEmpty {
		return nil
	}
	return q.send(ctx, b.forCommit(clock.Read(q.Node.Now)))
}

// send proposes a batch, and removes its entries from the queue. If the database rejects the batch as
// a whole, send proposes each half, so that only the entry at fault is lost. It does the same with a
// batch that is too large for a cluster that cannot stage it.
func (q *Queue) send(ctx context.Context, b batch) error {
	var outcomes []outcome
	command, err := q.commitCommand(ctx, b)
	if err == nil {
		outcomes, err = state.Do[[]outcome](ctx, q.Node, command)
	}
	switch half := len(b.Commands) / 2; {
	case errors.Is(err, state.ErrNotYet): // the node has joined again, and is catching up
		return errNeedsQuorum
	case state.IsRefusal(err) && half > 0:
		first, second := b, b
		first.Commands, second.Commands = b.Commands[:half], b.Commands[half:]
		if err := q.send(ctx, first); err != nil {
			return err
		}
		return q.send(ctx, second)
	// The batch cannot be split further, so its entry is removed from the queue below.
	case state.IsRefusal(err):
		q.store.log.Error("dropping a change made without quorum", "error", err)
	case err != nil:
		return fmt.Errorf("commit changes made without quorum: %w", err)
	}
	for _, o := range outcomes {
		if o.Refusal != nil {
			q.store.log.Warn("dropping a change made without quorum", "kind", o.Kind, "video", o.Video, "reason", o.Refusal)
		}
	}
	// A refused entry may have withdrawn content. That withdrawal must still reach the cluster.
	if err := q.repeatLostWithdrawals(ctx, &b); err != nil {
		return err
	}
	q.removeCommitted(&b)
	return nil
}

// commitCommand returns the command that commits b. If b is too large for one, it sends the leading entries
// ahead.
func (q *Queue) commitCommand(ctx context.Context, b batch) (state.Command, error) {
	command, err := q.stage(ctx, b)
	if err != nil {
		return nil, err
	}
	withdrawals, err := q.screen(ctx, b)
	if err != nil {
		return nil, fmt.Errorf("screen replays: %w", err)
	}
	if len(withdrawals) == 0 {
		return command, nil
	}
	if rest, ok := command.(*stagedBatch); ok {
		b = rest.batch
	}
	return &screenedBatch{stagedBatch: stagedBatch{batch: b}, Withdrawals: withdrawals}, nil
}

// removeCommitted removes the entries of b from this node's queue, and keeps those added since. It
// removes nothing if b belongs to another queue, such as another board's.
func (q *Queue) removeCommitted(b *batch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.store.update(ordinary, func(c *changes) {
		if c.Batch.Queue == b.Queue {
			c.Batch.Commands = slices.Clone(entriesFrom(c.Batch.Commands, b.lastSeq()+1))
		}
	})
}

// setRunning records the broadcasts that run on this node while it is isolated.
func (q *Queue) setRunning(sessions []string) {
	slices.Sort(sessions)
	if !slices.Equal(sessions, q.store.pending.Load().Batch.Running) {
		q.store.publish(func(c *changes) { c.Batch.Running = sessions })
	}
}

// settle commits the queue, and resumes the streams that the cluster has ended in the node's
// absence. After a success, it clears the list of broadcasts that ran while the node was isolated.
func (q *Queue) settle(ctx context.Context) error {
	abandoned, err := q.store.HasAbandoned(ctx, q.Self)
	if err == nil {
		// Committing a batch also resumes the abandoned broadcasts, so even an empty one is sent
		// for them.
		err = q.commit(ctx, abandoned)
	}
	if err == nil {
		q.setRunning(nil)
	}
	return err
}
