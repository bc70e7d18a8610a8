package cluster

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/cluster/state"
	"shoal/internal/sys/damage"
)

// This file repairs a node's Raft log from its database, or its database from its log. The new file is
// built under scratchName. r.begin then sets the damaged file aside, and r.install renames the new
// file into place. The terms are:
//
//   - Salvaged entries are those that could still be read from a damaged log.
//   - The base copy is a compressed copy of the database, which covers the entries that have been
//     deleted from the start of the log.
//   - A span holds a log's first and last index, the index of its snapshot, and the index up to
//     which that snapshot says the database was synced to disk (durable).
//   - A node abstains (does not vote) while it waits for the leader to refill its log.

const (
	// scratchName is the file in which a log or a database is rebuilt.
	scratchName = "repair.db"
	walSuffix   = "-wal"
	// replayBatch is the number of entries that are replayed in one transaction.
	replayBatch = 64
	// rebuiltLogGap is the number of indexes that a rebuilt log skips. The damaged log may have
	// ended with entries that are not commands, because Raft appends one after each election. A
	// standby may still hold those entries, so their indexes must not be reused.
	rebuiltLogGap = 100_000
)

// useOtherMeta repairs a log that has one damaged bbolt meta page, by deriving that page from the
// other one. It returns errUnrepairable if that fails or is known to drop an entry.
func (r *repairer) useOtherMeta() error {
	// The log of a node that abstains from voting was incomplete even before this damage.
	if r.abstains() || logstore.CopyWithOtherMeta(r.path(logFile), r.path(scratchName)) != nil {
		return errUnrepairable
	}
	s, err := logstore.Open(r.path(scratchName))
	if err != nil {
		return errUnrepairable
	}
	span, err := readSpan(s)
	if err := errors.Join(err, s.Close()); err != nil {
		return err
	}
	// Reject the repaired log if it does not match the database, if it ends before an entry that was
	// salvaged, or if the database is older than the log's snapshot.
	if span.check(r.db.Applied) != nil || span.last < r.lastSalvaged() || r.db.Applied < span.durable {
		return errUnrepairable
	}
	if err := r.begin(damage.FromCopy, logFile); err != nil {
		return err
	}
	return r.install(logFile)
}

// databaseMayLag reports whether the database may lack the latest commands, because it was not
// closed cleanly or is empty. The log may then have had the only copy of those commands.
func (r *repairer) databaseMayLag() bool { return r.db.HasWAL || r.db.Applied == 0 }

// lastSalvaged returns the highest index that the damaged log is known to have reached.
func (r *repairer) lastSalvaged() uint64 {
	// r.members.Index is the log index of the latest known list of members.
	last := max(r.salvaged.LastCommand, r.members.Index)
	if all := r.salvaged.Entries; len(all) > 0 {
		last = max(last, all[len(all)-1].Index)
	}
	return last
}

// rebuildLog replaces the log with a snapshot of the database. After a power failure the database
// can lack the latest commands, so these must be among the salvaged entries.
func (r *repairer) rebuildLog() error {
	// Collect the salvaged entries that follow the database's last command without a gap.
	var tail []*raft.Log
	reached := r.db.Applied
	for _, l := range r.salvaged.Entries {
		if l.Index == reached+1 {
			tail, reached = append(tail, l), l.Index
		}
	}
	if err := r.checkLogRebuildable(reached); err != nil {
		return err
	}
	if err := errors.Join(r.closeLog(), r.removeDatabase(scratchName), r.begin(damage.FromDatabase, logFile)); err != nil {
		return err
	}
	m, err := r.openForReplay(stateName)
	if err != nil {
		return err
	}
	if err := r.apply(m, tail); err != nil {
		return errors.Join(err, m.Close())
	}
	// Sync the database. The result is the content of a Raft snapshot that refers to the database.
	reference, err := takeReference(m)
	if err := errors.Join(err, m.Close()); err != nil {
		return err
	}
	// Start the new log beyond every index and term that the damaged log is known to have used.
	members := membership{Index: max(reached, r.lastSalvaged()) + rebuiltLogGap, Servers: r.members.Servers}
	if err := createLogAt(r.path(scratchName), members, r.term+1, reference); err != nil {
		return err
	}
	if err := r.install(logFile); err != nil {
		return err
	}
	if !r.abstains() {
		return nil
	}
	// The node was waiting for the leader to refill its log. It now has a usable log and may vote.
	return r.updateRecord(func(record *identityRecord) { record.Resync = nil })
}

// checkLogRebuildable returns errUnrepairable if rebuildLog could lose commands. Together, the database
// and the salvaged entries have everything up to the index reached.
func (r *repairer) checkLogRebuildable(reached uint64) error {
	switch lastCommand := r.salvaged.LastCommand; {
	// There is nothing to rebuild from if no command has survived in either file, or if the database
	// still lacks changes that it lost to earlier damage (stale).
	case r.db.Applied == 0 && lastCommand == 0, r.isStale():
		return fmt.Errorf("%w: the database is incomplete too", errUnrepairable)
	case r.promote && r.db.Applied > 0:
		return nil // by forcing a promotion, the operator has accepted the loss of the latest changes
	case reached < lastCommand:
		return fmt.Errorf("%w: entry %d is in neither the log nor the database", errUnrepairable, reached+1)
	// The database may lack the latest commands, and the log cannot rule that out: either its end is
	// unreadable, or its last known command is even older than the database.
	case r.databaseMayLag() && (!r.salvaged.TailKnown || lastCommand < r.db.Applied):
		return fmt.Errorf("%w: the node did not stop cleanly, and the end of the log is lost", errUnrepairable)
	}
	return nil
}

// rebuildDatabase replays the log, onto the base copy if the log's start has been deleted.
func (r *repairer) rebuildDatabase() error {
	span, err := readSpan(r.store)
	if err := errors.Join(err, r.removeDatabase(scratchName)); err != nil {
		return err
	}
	basePath, baseIndex := r.baseCopy()
	// A replay is impossible if entries are missing between the base copy and the log, if the log
	// ends before its own snapshot, or if a snapshot from another node was being installed.
	if span.first > baseIndex+1 || span.durable > span.last || span.installing {
		return fmt.Errorf("%w: the log starts at index %d, and there is no copy of the earlier state", errUnrepairable, span.first)
	}
	// Replay only entries that are known to be committed. Raft applies the rest later.
	committed := max(span.snapshot, span.durable)
	// On the only voter, every entry in the log is or will be committed.
	if r.decidesAlone() {
		committed = span.last
	}
	m, err := r.openForReplay(scratchName)
	if err != nil {
		return err
	}
	if span.first > 1 {
		err = restoreBaseCopy(m, basePath)
	}
	if err == nil {
		err = r.replay(m, max(span.first, m.Applied()+1), committed)
	}
	switch err := errors.Join(err, m.Close()); {
	// A newer program or more disk space would let the repair succeed, so it is not unrepairable.
	case errors.Is(err, state.ErrUnknownKind), errors.Is(err, fsm.ErrTooNew), logstore.IsFull(err):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", errUnrepairable, err)
	// Closing should have merged the write-ahead log into the database, the only file that is installed.
	case !isMissing(r.path(scratchName + walSuffix)):
		return errors.New("cannot checkpoint the rebuilt database")
	}
	if err := r.begin(damage.FromLog, stateName, stateName+walSuffix); err != nil {
		return err
	}
	if err := r.removeDatabase(stateName); err != nil {
		return err
	}
	return r.install(stateName)
}

// replay applies the entries from first to last, inclusive.
func (r *repairer) replay(m *fsm.Machine, first, last uint64) error {
	var batch []*raft.Log
	for index := first; index <= last; index++ {
		l := new(raft.Log)
		if err := r.store.GetLog(index, l); err != nil {
			return err
		}
		batch = append(batch, l)
		if len(batch) == replayBatch || index == last {
			if err := r.apply(m, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	return nil
}

// openForReplay opens a database for r.apply. On a full disk, a machine blocks until there is space
// or it is closed. Nothing frees space during a repair, so the Full callback closes the machine. It
// does so on another goroutine, because the callback must not call the machine itself.
func (r *repairer) openForReplay(name string) (m *fsm.Machine, err error) {
	m, err = fsm.Open(r.path(name), r.reg, fsm.Options{Log: r.log, SkipVerify: true, Full: func(error) {
		r.diskFull = true
		r.closers.Go(func() { _ = m.Close() }) // apply reports the failure
	}})
	return m, err
}

// apply applies entries to a machine from openForReplay.
func (r *repairer) apply(m *fsm.Machine, entries []*raft.Log) error {
	m.ApplyBatch(maskVoidEntries(entries))
	r.closers.Wait()
	if r.diskFull {
		return syscall.ENOSPC
	}
	return m.Err()
}
