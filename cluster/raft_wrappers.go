package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/cluster/state"
	"shoal/internal/sys/retry"
)

// Bounds of the backoff between attempts to write to a full disk.
const (
	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = time.Second
)

// guardedLog wraps the log store to keep Raft from panicking when a read or write fails. It waits
// for disk space, or records the error and ends the calling goroutine. See "Write failures" in the
// package comment.
type guardedLog struct {
	*logstore.Store
	n *Node
	// canDefer reports whether stable store writes may be deferred until the next entry.
	canDefer func() bool
}

// recordFailure records err as the log's permanent error and returns it. The caller sets
// raftWouldPanic if Raft would panic on the error. In that case, once Raft is running,
// recordFailure ends the calling goroutine instead of returning. If raftWouldPanic is false, a full
// disk is not recorded as a permanent error.
func (g *guardedLog) recordFailure(err error, raftWouldPanic bool) error {
	if err == nil || !raftWouldPanic && logstore.IsFull(err) {
		return err
	}
	if g.n.closing() {
		err = errors.Join(errClosing, err)
	} else {
		g.n.fail(fmt.Errorf("%w: %w", state.ErrDiskFailed, err))
	}
	if raftWouldPanic && g.n.started.Load() {
		runtime.Goexit()
	}
	return err
}

// retryWhileFull retries write while the disk is full. It gives up if the node closes, or if this node
// is the leader and another voter could take over. The watchdog times each attempt to detect a hung
// disk.
func (g *guardedLog) retryWhileFull(write func() error) error {
	backoff := retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	for {
		done := g.n.watchdog.watch("log")
		g.n.adjustBallast(ballastStepBytes) // on a full disk, release some reserved space
		err := write()
		done()
		if !logstore.IsFull(err) {
			g.n.setFull(&g.n.logFull, nil) // a nil error clears the flag
			return err
		}
		g.n.setFull(&g.n.logFull, err)
		if g.n.leadsOtherVoters() {
			return err
		}
		select {
		case <-time.After(backoff.Next()):
		case <-g.n.stop:
			return err
		}
	}
}

// StoreLog implements raft.LogStore.
func (g *guardedLog) StoreLog(l *raft.Log) error { return g.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. After an error Raft steps down, and a single node then
// re-elects itself. A leader with other voters does not wait for disk space, because another voter
// may have free space.
func (g *guardedLog) StoreLogs(logs []*raft.Log) error {
	err := g.retryWhileFull(func() error {
		// Copy the batch's last configuration to node.json, where it survives the loss of the log.
		for _, l := range slices.Backward(logs) {
			if l.Type == raft.LogConfiguration {
				if err := g.n.recordMembers(membership{Index: l.Index, Servers: raft.DecodeConfiguration(l.Data).Servers}); err != nil {
					return err
				}
				break
			}
		}
		return g.Store.StoreLogs(logs)
	})
	const raftWouldPanic = false
	err = g.recordFailure(err, raftWouldPanic)
	if err == nil && len(logs) > 0 {
		// The pacer holds back idle messages to followers. Tell it that there are entries to send.
		g.n.pacer.stored(logs[len(logs)-1].Index)
	}
	return err
}

// GetLog implements raft.LogStore. A missing entry is not a permanent error.
func (g *guardedLog) GetLog(index uint64, l *raft.Log) error {
	err := g.Store.GetLog(index, l)
	if errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	const raftWouldPanic = true
	return g.recordFailure(err, raftWouldPanic)
}

// DeleteRange implements raft.LogStore. After a failure, Raft retries at the next snapshot.
func (g *guardedLog) DeleteRange(low, high uint64) error {
	// A cluster's only voter keeps a compressed copy of the database (the base copy), from which it
	// can rebuild a damaged database. Make sure that this copy includes the entries before they are
	// deleted. That can be slow, but it blocks no proposal: the only voter deletes entries only after
	// a snapshot, on a separate goroutine. Only a damaged database stops the deletion. Any other
	// failure to write the copy has been logged, and is ignored.
	if _, err := g.n.coverWithBaseCopy(high); errors.Is(err, fsm.ErrDamaged) {
		return err // the next start rebuilds the database from these entries
	}
	if err := g.n.Err(); err != nil {
		return err // the entries may be needed to repair the database
	}
	defer g.n.watchdog.watch("log")()
	return g.Store.DeleteRange(low, high)
}

// Set implements raft.StableStore. A single node has to persist its term and vote only once it has
// an entry of that term, so both are written together with that entry. Startup then takes one write
// instead of four.
func (g *guardedLog) Set(key, value []byte) error {
	const raftWouldPanic = true
	if g.canDefer() {
		return g.recordFailure(g.Store.Stage(key, value), raftWouldPanic)
	}
	err := g.retryWhileFull(func() error { return g.Store.Set(key, value) })
	return g.recordFailure(err, raftWouldPanic)
}

// SetUint64 implements raft.StableStore.
func (g *guardedLog) SetUint64(key []byte, value uint64) error {
	return g.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// watchedFSM wraps the state machine to detect hung writes, skip void entries and deliver results to
// proposers. An entry is void if it was appended in a Raft term other than the one in which it was
// proposed. The machine handles its own errors.
type watchedFSM struct {
	*fsm.Machine
	watchdog  *watchdog
	pending   *pendingProposals
	snapshots snapshotStore
}

// Apply implements raft.FSM.
func (w *watchedFSM) Apply(l *raft.Log) any { return w.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM.
func (w *watchedFSM) ApplyBatch(logs []*raft.Log) []any {
	done := w.watchdog.watch("state")
	results := w.Machine.ApplyBatch(maskVoidEntries(logs))
	if w.snapshots.n.checkReserve() != nil {
		// The disk is nearly full. Taking a snapshot empties SQLite's write-ahead log, which could
		// otherwise outgrow the free space that the node keeps in reserve. The error can be ignored,
		// because the machine records serious errors itself.
		_, _ = w.Machine.Snapshot()
	}
	done()
	for i, l := range logs {
		if isVoid(l) {
			results[i] = fsm.Result{Err: unavailable(errNotAccepted)}
		}
	}
	// Report progress up to the end of the batch, unless some entry was not applied.
	appliedIndex := logs[len(logs)-1].Index
	isUnapplied := func(l *raft.Log) bool { return !isVoid(l) && l.Index > w.Applied() }
	if slices.ContainsFunc(logs, isUnapplied) {
		appliedIndex = w.Applied() // the state machine has stopped or is closed
	}
	w.pending.deliver(appliedIndex, logs, results)
	return results
}

// maskVoidEntries returns logs with void entries replaced by no-ops.
func maskVoidEntries(logs []*raft.Log) []*raft.Log {
	if !slices.ContainsFunc(logs, isVoid) {
		return logs
	}
	masked := slices.Clone(logs)
	for i, l := range masked {
		if isVoid(l) {
			hidden := *l
			hidden.Type = raft.LogNoop
			masked[i] = &hidden
		}
	}
	return masked
}

// Restore installs a snapshot received from another node.
func (w *watchedFSM) Restore(rc io.ReadCloser) error {
	if err := w.Machine.Restore(rc); err != nil {
		return err
	}
	// A snapshot has no results to deliver. This only tells waiting callers how far the database is.
	w.pending.deliver(w.Applied(), nil, nil)
	// Record the received copy of the database as this node's own snapshot.
	return w.snapshots.adoptIncoming()
}

// Snapshot makes the state durable.
func (w *watchedFSM) Snapshot() (raft.FSMSnapshot, error) {
	defer w.watchdog.watch("state")()
	return w.Machine.Snapshot()
}

// startRaft calls raft.NewRaft and converts a panic to an error.
func startRaft(c *raft.Config, f raft.FSM, log *guardedLog, s raft.SnapshotStore, t raft.Transport) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("start raft: %v", p)
		}
	}()
	if r, err = raft.NewRaft(c, f, log, log, s, t); err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	return r, nil
}
