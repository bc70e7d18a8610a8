package broadcast

import (
	"context"
	"fmt"
	"time"
)

// Open broadcasts are stored in two places. The register is the cluster's record of broadcasts. The
// journal is this node's file of starts and ends that are not committed to the register yet.

// Recover resumes the broadcasts that a previous process left open. Each broadcast waits for its
// encoder as if the encoder had just been lost, unless package absence decides otherwise. In a
// cluster, Recover resumes only the broadcasts for which this node is responsible. Recover must be
// called once, before Publish.
func (l *Lives) Recover(ctx context.Context) error {
	open, err := l.Register.ListOpen(ctx)
	if err != nil {
		return fmt.Errorf("recover open broadcasts: %w", err)
	}
	if err := l.journal.load(); err != nil {
		return err
	}
	if err := l.journal.adoptSpare(open); err != nil {
		l.Log.Warn("failed to read the broadcasts that ended while the disk accepted no writes", "error", err)
	}
	c := l.cluster()
	for i := range open {
		if err := l.recoverCommitted(ctx, c, &open[i]); err != nil {
			return err
		}
	}
	// The journal's remaining open entries are broadcasts whose start was never committed.
	for _, entry := range l.journal.list() {
		if entry.Over {
			continue
		}
		if err := l.recoverUncommitted(ctx, entry); err != nil {
			return err
		}
	}
	l.watchRestarts()
	return nil
}

// recoverCommitted resumes a broadcast that is open in the register, unless the journal has its end
// or another node is responsible for it. c is nil on a single node.
func (l *Lives) recoverCommitted(ctx context.Context, c Cluster, open *OpenBroadcast) error {
	if entry, ok := l.journal.get(open.Session); ok {
		if entry.Over {
			return nil
		}
		// The start was committed, but the process stopped before it updated the journal.
		if err := l.journal.drop(entry.Session); err != nil {
			return err
		}
	}
	if c != nil {
		return l.recoverInCluster(ctx, c, open)
	}
	a, ok := l.ensureActor(&open.Live)
	if !ok {
		return ErrStopping
	}
	a.resumeAfterRestart(open)
	a.vitals.Restarted(time.Now())
	return nil
}

// recoverInCluster takes over an open broadcast if this node is responsible for it.
func (l *Lives) recoverInCluster(ctx context.Context, c Cluster, open *OpenBroadcast) error {
	owner, err := c.Owner(ctx, open.Live.ID)
	if err != nil {
		return fmt.Errorf("look up owner of open broadcast: %w", err)
	}
	if !isResponsible(c, owner) {
		return nil
	}
	a, ok := l.ensureActor(&open.Live)
	if !ok {
		return ErrStopping
	}
	standingIn := owner.Node != c.Self()
	a.takeOver(open, owner, standingIn)
	// Report the restart if the broadcast ran on this node. It has no owner after a clean shutdown,
	// which releases the claim.
	if owner.Node == "" || owner.Node == c.Self() {
		a.vitals.Restarted(time.Now())
	}
	return nil
}

// recoverUncommitted resumes a broadcast that only the journal has. If the stream has another open
// broadcast, the journaled one is marked as over instead, and is later merged into that.
func (l *Lives) recoverUncommitted(ctx context.Context, entry journalEntry) error {
	a, ok := l.ensureActor(&entry.Live)
	if !ok {
		return ErrStopping
	}
	if !a.isOpen() {
		a.resumeUncommitted(&entry)
		return nil
	}
	entry.Over, entry.Outcome.At = true, time.Now()
	recorded, err := l.recoverRecording(ctx, entry.Session)
	entry.Outcome.Recorded = recorded
	if err != nil {
		entry.Outcome.Error = finishFailure(err)
	}
	return l.journal.put(entry)
}

// recoverRecording returns what a previous process recorded of a broadcast.
func (l *Lives) recoverRecording(ctx context.Context, session string) (*Recorded, error) {
	if l.Recorder == nil {
		return nil, nil
	}
	return l.Recorder.Recover(ctx, session)
}
