package broadcast

import (
	"context"

	"shoal/internal/media"
)

// Queue describes a Register (the stored record of broadcasts) that accepts writes without quorum, as
// on the node at a venue. Such a register keeps the writes until there is quorum, and checks who owns
// the stream when it commits them. Its broadcasts therefore need no entry in this package's own file
// of uncommitted broadcasts (see journal). A session is the UUID of a broadcast. The methods must
// answer from memory.
type Queue interface {
	// AcceptsSessions reports whether broadcasts can begin, roll over and end without quorum.
	AcceptsSessions() bool
	// HasSession reports whether the start or the end of a session is waiting to be committed.
	HasSession(session string) bool
}

type noQueue struct{}

func (noQueue) AcceptsSessions() bool  { return false }
func (noQueue) HasSession(string) bool { return false }

// AwaitsCommit reports whether the other nodes have yet to learn of a broadcast's start or end.
func (l *Lives) AwaitsCommit(session string) bool {
	return l.IsUncommitted(session) || l.Queue.HasSession(session)
}

// acceptsWithoutQuorum reports whether the register accepts a stream's sessions without quorum.
func (l *Lives) acceptsWithoutQuorum(settings *Live) bool {
	return l.Queue.AcceptsSessions() && !settings.leavesNoRecord()
}

// acceptsWithoutQuorum is like Lives.acceptsWithoutQuorum for the actor's stream. The caller must
// not hold a.mu.
func (a *actor) acceptsWithoutQuorum() bool {
	a.mu.Lock()
	settings := a.settings
	a.mu.Unlock()
	return a.lives.acceptsWithoutQuorum(&settings)
}

// claimAfterRestart claims the stream without quorum, in order to end a broadcast that ran on this
// node before a restart. owner is the node that has the committed claim, or "". quorumErr is returned
// if the broadcast may be running on another node, or if its end could not be queued.
func (a *actor) claimAfterRestart(ctx context.Context, c Cluster, owner string, quorumErr error) (media.Epoch, error) {
	ranHere := owner == "" || a.lives.Queue.HasSession(a.currentBroadcast())
	if !ranHere || !a.acceptsWithoutQuorum() {
		return media.Epoch{}, quorumErr
	}
	epoch, _, err := c.Provisional(ctx, a.id)
	return epoch, err
}
