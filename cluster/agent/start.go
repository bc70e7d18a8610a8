package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"shoal/cluster"
	"shoal/cluster/state"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

const (
	// leaderTimeout is how long a starting node looks for a leader before it serves local state.
	leaderTimeout = 1500 * time.Millisecond
	// catchUpTimeout is how long a starting node waits to receive missed changes from the leader.
	catchUpTimeout = 30 * time.Second

	commitRetryDelay = time.Second
)

// AwaitState waits for the replicated state and then calls setUp. A cluster member that has a copy
// of the state does not wait for quorum. If there is no quorum, AwaitState returns true, and the
// caller must complete its set-up later.
func (a *Agent) AwaitState(ctx context.Context, setUp func(context.Context) error) (deferred bool, err error) {
	waitCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	if a.mayServeLocalState() {
		go a.enforceStateTimeout(waitCtx, cancel)
	}
	err = a.node.Ready(waitCtx)
	ready := err == nil
	if ready {
		a.noteConnectedPeers(ctx)
		err = setUp(ctx)
	}
	// After a forced promotion, which makes this node the only voter, a marker file sets a.promoted at
	// each start. The set-up has now succeeded, so remove the marker.
	if err == nil && a.promoted {
		marker := filepath.Join(a.opts.Data, promotedFile)
		return false, errors.Join(os.Remove(marker), atomicfile.Sync(filepath.Dir(marker)))
	}
	// Set-up can be deferred only on a working cluster member that has a copy of the state.
	if err == nil || ctx.Err() != nil || a.node.Err() != nil || !a.mayServeLocalState() {
		return false, err
	}
	// If setUp itself failed, and not for a temporary reason, trying it later would not help.
	if ready && !state.IsTemporary(err) {
		return false, err
	}
	if a.node.Quorum() {
		a.log.Warn("cluster is slow to respond; starting with local state", "error", err)
	} else {
		a.log.Warn("no quorum; starting with local state",
			"available", "playback, stream keys, login, going live", "unavailable", "other changes")
	}
	return true, nil
}

// mayServeLocalState reports whether the node may serve its copy of the state without quorum. The
// cluster must have other nodes, the node must not be completing a forced promotion, and it must
// have applied at least one log entry. A stale copy, which has lost changes to disk damage, does not
// qualify, because it could show videos that have since been made private.
func (a *Agent) mayServeLocalState() bool {
	return a.Several() && !a.promoted && a.node.Index() > 0 && !a.node.Status().Stale
}

// enforceStateTimeout limits the wait in AwaitState. It calls cancel if the node has no quorum
// after leaderTimeout, or has not caught up after catchUpTimeout.
func (a *Agent) enforceStateTimeout(ctx context.Context, cancel func()) {
	defer cancel()
	deadline := time.After(catchUpTimeout)
	// After the first check, keep checking at short intervals, in case the quorum is lost again.
	const recheckInterval = leaderTimeout / 10
	for quorumCheck := time.After(leaderTimeout); ; quorumCheck = time.After(recheckInterval) {
		select {
		case <-quorumCheck:
			if !a.node.Quorum() {
				return
			}
		case <-deadline:
			return
		case <-ctx.Done():
			return
		}
	}
}

// StartupStatus describes what AwaitState is currently waiting for, for display to the operator.
func (a *Agent) StartupStatus() string {
	switch s := a.node.Status(); {
	case s.DiskFull:
		return "waiting for free disk space"
	case s.Migrating:
		return "migrating the database"
	// A single node has no peers to wait for, so only its disk can delay it.
	case s.Stalled || len(s.Servers) == 1:
		return "writing to the disk"
	case s.Quorum:
		return "copying the cluster's state"
	}
	return "waiting for the other nodes"
}

// RetryCommit repeats step while it fails with a temporary error (see state.IsTemporary), until ctx
// ends or the node is removed.
func RetryCommit(ctx context.Context, step func(context.Context) error) error {
	for {
		err := step(ctx)
		if !state.IsTemporary(err) || errors.Is(err, cluster.ErrRemoved) {
			return err
		}
		if retry.Sleep(ctx, commitRetryDelay) != nil {
			return err
		}
	}
}

// MigrateIfAlone runs the migrations that a single node skipped at its start. In a cluster the
// leader runs them once every node has announced its versions.
func (a *Agent) MigrateIfAlone(ctx context.Context) error {
	if a.Several() {
		return nil
	}
	err := a.node.Migrate(ctx)
	if _, refused := errors.AsType[*state.Refusal](err); refused {
		return nil // a member is still joining, and the leader tries again
	}
	return err
}

// CheckReady is the readiness check of the replicated state. It returns an error if the node has
// failed, its disk is full or stalled, or the cluster has no quorum or no leader.
func (a *Agent) CheckReady(context.Context) error {
	switch s := a.node.Status(); {
	case s.Err != nil:
		return s.Err
	case s.DiskFull:
		return errors.New("disk is full: most changes are rejected until space is freed")
	case s.Stalled:
		return errors.New("disk is not responding")
	case a.node.Isolated():
		return errors.New("no quorum: serving local state; most changes are rejected until other nodes are reachable")
	case s.Leader == "":
		return errors.New("cluster has no leader")
	}
	return nil
}
