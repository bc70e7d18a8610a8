package fsm

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/retry"
)

// The Machine applies Raft log entries to the SQLite database. An entry has one of three outcomes.
// It succeeds. Or it is refused: its changes are rolled back, but it counts as applied. Or it stops
// the machine, because the entry cannot be decoded or fails unexpectedly. A stopped machine applies
// nothing more, because skipping the entry could make this node's state differ from the others'.

// Bounds of the backoff between attempts to write a batch to a full disk.
const (
	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = time.Second
)

// Result is the value that Apply and ApplyBatch return for each entry.
type Result struct {
	Value any
	// Err is a *state.Refusal if the command's precondition failed. It is a state.ErrUnknownOutcome
	// if the machine did not apply the entry, which stays in the log and may be applied after a
	// restart.
	Err error
}

// entry is a decoded log entry.
type entry struct {
	resultIndex int    // the entry's position in the batch and in its results
	index       uint64 // the entry's index in the Raft log
	command     state.Command
	time        time.Time // the proposer's clock
	err         error     // set if the entry could not be decoded
}

// errReplayed is the result of an entry that was already applied.
var errReplayed = errors.New("log entry already applied")

// Apply applies one entry; see ApplyBatch.
func (m *Machine) Apply(l *raft.Log) any { return m.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies entries in one transaction and returns a Result for each. It blocks while the
// disk is full. If an entry stops the machine, the entries before it are still applied.
func (m *Machine) ApplyBatch(logs []*raft.Log) []any {
	m.lockWriter()
	defer m.writeMu.Unlock()
	// An Upgrade command in this batch sets the flag, which must stay set until the batch has ended.
	defer m.migrating.Store(false)
	results := make([]any, len(logs))
	entries := m.decodeEntries(logs, results)
	if len(entries) == 0 {
		return results
	}
	err := m.checkUsable()
	if err == nil {
		err = m.applyWithRetry(entries, results)
	}
	if err != nil {
		for _, e := range entries {
			if e.index > m.Applied() {
				results[e.resultIndex] = Result{Err: notAppliedError(err)}
			}
		}
	}
	return results
}

// decodeEntries decodes the commands that have not been applied yet, and fills in the results of
// all other entries.
func (m *Machine) decodeEntries(logs []*raft.Log, results []any) []entry {
	entries := make([]entry, 0, len(logs))
	for i, l := range logs {
		switch {
		case l.Type != raft.LogCommand:
			results[i] = Result{}
			continue
		case l.Index <= m.Applied():
			results[i] = Result{Err: notAppliedError(errReplayed)}
			continue
		}
		e := entry{resultIndex: i, index: l.Index}
		e.command, e.time, e.err = m.reg.Decode(l.Data)
		entries = append(entries, e)
	}
	return entries
}

// applyWithRetry applies entries, retrying while the disk is full or the database is locked. An
// error means that the machine has stopped or is closed.
func (m *Machine) applyWithRetry(entries []entry, results []any) error {
	wasBlocked := false
	backoff := retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	for {
		err := m.tryBatch(entries, results)
		if err != nil && isTransient(err, m.path) {
			if !wasBlocked {
				wasBlocked = true
				m.log.Warn("cannot write to the database; changes are paused", "error", err)
				m.onFull(err)
			}
			select {
			case <-time.After(backoff.Next()):
				continue
			case <-m.closing:
				return ErrClosed
			}
		}
		if wasBlocked {
			m.log.Info("database is writable again; changes resumed")
			m.onFull(nil)
		}
		if isCorrupt(err) {
			err = damagedError(m.path, err.Error())
		}
		if err != nil {
			m.stop(err)
		}
		return err
	}
}

// tryBatch applies entries in one transaction, up to the first entry that stops the machine. After
// a transient error (see isTransient), nothing has changed.
func (m *Machine) tryBatch(entries []entry, results []any) error {
	b := &batch{m: m, w: m.w, stateSummary: *m.current.Load()}
	err := b.run(entries, results)
	if err == nil {
		m.setCurrent(&b.stateSummary)
		for _, cp := range b.checkpoints {
			m.recent.add(cp) // keep its checksum for a later Check command
		}
		return b.stopErr
	}
	if b.committing {
		// A commit that returned an error may still have taken effect, so ask the database.
		current, loadErr := m.load()
		if loadErr != nil {
			// Neither error is wrapped, so that the caller does not retry this as a transient
			// error.
			return fmt.Errorf("%v; reload state after the failure: %v", err, loadErr)
		}
		if current.applied == b.applied {
			m.setCurrent(current)
			return b.stopErr
		}
	}
	// The transaction was rolled back, so restore the writer's in-memory state too.
	m.w.layout, m.w.rowSum, m.w.err = b.layoutBefore, m.current.Load().rowSum, nil
	return err
}

// batch is a transaction in progress.
type batch struct {
	m  *Machine
	w  *writer
	tx *sql.Tx

	layoutBefore layout // the writer's list of tables and columns before the transaction, for a rollback
	// stateSummary is the state after the last applied entry. Its checkpoint holds that entry's index,
	// the cluster's time and the checksum of all rows (rowSum). w.rowSum differs in that it follows
	// each row change at once.
	stateSummary
	checkpoints []checkpoint // one per applied entry
	stopErr     error        // set if an entry must stop the machine; earlier entries still commit
	committing  bool         // Commit has been called
}

// run applies the entries and commits.
func (b *batch) run(entries []entry, results []any) (err error) {
	b.layoutBefore = b.w.layout
	if b.tx, err = b.w.conn.BeginTx(context.Background(), nil); err != nil {
		return fmt.Errorf("begin batch: %w", err)
	}
	defer b.tx.Rollback() //nolint:errcheck // it has been committed, or an error is being returned
	for _, e := range entries {
		var r Result
		if r, err = b.applyEntry(e); err != nil {
			return err
		}
		if b.stopErr != nil {
			break
		}
		results[e.resultIndex] = r
		b.checkpoints = append(b.checkpoints, b.checkpoint)
	}
	// There is nothing to commit if the very first entry stopped the machine.
	if len(b.checkpoints) == 0 {
		return nil
	}
	// The "sum" column holds the checksum of all rows. The "seal" column holds the checksum of this
	// meta row itself.
	const update = `UPDATE meta SET applied = ?, time = ?, sum = ?, seal = ?`
	if _, err := b.tx.Exec(update, int64(b.applied), b.time, b.rowSum.bytes(), b.checksum()); err != nil {
		return fmt.Errorf("write applied index: %w", err)
	}
	b.committing = true
	if err := b.tx.Commit(); err != nil {
		return fmt.Errorf("commit batch: %w", err)
	}
	return nil
}

// applyEntry applies an entry. An error aborts the transaction. An entry that must stop the machine
// is rolled back and sets b.stopErr.
func (b *batch) applyEntry(e entry) (Result, error) {
	if e.err != nil {
		b.stopErr = fmt.Errorf("log entry %d: %w", e.index, e.err)
		if errors.Is(e.err, state.ErrUnknownKind) {
			b.stopErr = fmt.Errorf("%w. %s", b.stopErr, installAdvice(unknownProgram))
		}
		return Result{}, nil
	}
	if _, err := b.tx.Exec(`SAVEPOINT command`); err != nil {
		return Result{}, fmt.Errorf("begin entry %d: %w", e.index, err)
	}
	layoutBeforeEntry, versionsBeforeEntry := b.w.layout, b.versions
	// The cluster's clock follows the proposer's clock, but advances by at least 1 ms per entry.
	next := checkpoint{applied: e.index, time: max(b.time+1, e.time.UnixMilli())}
	tx := state.NewTx(b.tx, e.index, time.UnixMilli(next.time).UTC(), b.versions)
	value, err := b.execute(e, tx)
	// The hook that updates the checksum cannot fail a statement, so it leaves its error in b.w.err.
	if b.w.err != nil && err == nil {
		err = b.w.err
	}
	if err != nil && isStorageError(err) {
		return Result{}, fmt.Errorf("apply entry %d, %s: %w", e.index, e.command.Kind(), err)
	}
	refusal, isRefusal := refusalFor(err)
	if err == nil {
		next.rowSum, next.time = b.w.rowSum, tx.Now().UnixMilli()
	} else {
		if _, err := b.tx.Exec(`ROLLBACK TO command`); err != nil {
			return Result{}, fmt.Errorf("roll back entry %d: %w", e.index, err)
		}
		// Undo the command's effects in memory too. The index and the clock still advance.
		next.rowSum = b.rowSum
		b.w.rowSum, b.w.err = b.rowSum, nil
		b.w.layout, b.versions = layoutBeforeEntry, versionsBeforeEntry
	}
	if _, err := b.tx.Exec(`RELEASE command`); err != nil {
		return Result{}, fmt.Errorf("release savepoint of entry %d: %w", e.index, err)
	}
	switch {
	case err == nil:
		b.checkpoint = next
		return Result{Value: value}, nil
	case isRefusal:
		b.checkpoint = next
		return Result{Err: refusal}, nil
	default:
		b.stopErr = fmt.Errorf("log entry %d (%s): %w", e.index, e.command.Kind(), err)
		return Result{}, nil
	}
}

// refusalFor returns the refusal that a command's error stands for, if any. A violated SQL constraint
// counts as a refusal too.
func refusalFor(err error) (*state.Refusal, bool) {
	if refusal, ok := errors.AsType[*state.Refusal](err); ok {
		return refusal, true
	}
	if err != nil && isConstraint(err) {
		return &state.Refusal{
			Code: "constraint",
			Text: "This change conflicts with existing data. Reload the page and try again.",
		}, true
	}
	return nil, false
}

// execute runs a command and converts a panic to an error.
func (b *batch) execute(e entry, tx *state.Tx) (value any, err error) {
	defer func() {
		b.w.permissions = allowAll
		if r := recover(); r != nil {
			b.m.log.Error("Raft command panicked", "kind", e.command.Kind(), "panic", r, "stack", string(debug.Stack()))
			value, err = nil, fmt.Errorf("panic: %v", r)
		}
	}()
	switch c := e.command.(type) {
	case *Raise:
		return b.raise(*c)
	case *Check:
		return b.check(*c)
	case *Upgrade:
		return b.upgrade(*c, tx)
	}
	// Record that a command is running that is expected to take long.
	if effect.Of(e.command).Lengthy {
		b.m.inLengthyCommand.Store(true)
		defer b.m.inLengthyCommand.Store(false)
	}
	// Restrict the SQL that the command may run. The deferred function lifts the restriction.
	b.w.permissions = allowCommand
	return e.command.Apply(tx)
}
