package offline

import (
	"context"
	"errors"

	"shoal/cluster/state"
)

// This file decides which commands a node without quorum may put in its queue, to commit them
// later. A board, which is the node at a venue, is meant to work without quorum, and queues every
// command that can wait. Any other node only has to keep a running event safe, so it queues just:
//   - the commands that declare effect.Offline.AnyCluster,
//   - the changes whose context is marked Essential,
//   - its users' withdrawals, which are changes that take content or access away.

// admission says whether a command may enter the queue.
type admission int

const (
	refused admission = iota
	// ifWithdrawal admits the command if it turns out to withdraw something.
	ifWithdrawal
	// ifCutOff admits the command once it is certain that the node has no quorum.
	ifCutOff
	// ifSlow also admits the command if the cluster has not answered within proposeTimeout.
	ifSlow
)

type essentialKey struct{}

// Essential returns a context whose changes wait for quorum in every kind of cluster, even if they
// withdraw nothing or have no user. Their commands must declare an effect.Offline.
func Essential(ctx context.Context) context.Context {
	return context.WithValue(ctx, essentialKey{}, true)
}

// admit returns the admission of a command with the given rule. User 0 marks an automatic change.
func (q *Queue) admit(ctx context.Context, r rule, user int64) admission {
	isEssential := ctx.Value(essentialKey{}) != nil
	switch {
	case user == 0 && !r.Automatic && !isEssential:
		return refused
	// While the cluster has a node with Shoal 0.4.0, it can commit only the commands with Since040.
	case !r.Since040 && !q.hasEventCommands():
		return refused
	case r.AnyCluster || q.Enabled(): // Enabled is true on a board
		return ifSlow
	case isEssential:
		return ifCutOff
	case user != 0 && r.withdraws.Possible():
		return ifWithdrawal
	}
	return refused
}

// tryCluster first offers the cluster a command that could be queued. unanswered is true if the
// cluster has neither applied nor refused the command, as far as this node knows. err then says
// why.
func (q *Queue) tryCluster(ctx context.Context, c state.Command, a admission) (value any, unanswered bool, err error) {
	if q.Node.Isolated() {
		return nil, true, errNeedsQuorum
	}
	// Only an ifSlow command has a time limit, after which it is queued although quorum may exist.
	if a != ifSlow {
		value, err = q.proposeInOrder(ctx, c)
		return value, errors.Is(err, state.ErrNoQuorum), err
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	value, err = q.proposeInOrder(ctx, c)
	unanswered = errors.Is(err, state.ErrNoQuorum) || ctx.Err() != nil
	return value, unanswered && state.IsTemporary(err), err
}
