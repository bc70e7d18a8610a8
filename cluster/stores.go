package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/logstore"
	"shoal/internal/sys/damage"
)

// diagnosis is the condition of the log and the database at start-up.
type diagnosis struct {
	db            fsm.Inspection // valid if dbErr is nil
	logErr, dbErr error          // the damage, if any
}

// path returns the path of a file in the cluster directory.
func (n *Node) path(name string) string { return filepath.Join(n.dir, name) }

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// openStores verifies the log and the database, repairs them if necessary, and opens them.
func (n *Node) openStores() error {
	record, err := loadIdentity(n.dir, hasNoState(n.dir))
	if err != nil {
		return err
	}
	n.id, n.generation = record.ID, record.Generation
	n.record.Store(&record)
	isNew := hasNoState(n.dir)
	d, err := n.diagnose()
	if err == nil {
		err = n.repair(d)
	}
	if err == nil && n.store == nil {
		n.store, err = logstore.Open(n.path(logFile))
	}
	if err == nil {
		n.machine, err = n.openMachine(stateName)
	}
	if err != nil {
		return err
	}
	if record.Begun { // node.json already records that this node has a log
		return nil
	}
	// Record that the log exists, so that a later start notices if it is lost. Such a node must not be
	// mistaken for a new node, because its peers rely on its votes and entries.
	return n.updateRecord(func(r *identityRecord) {
		r.Begun = true
		if isNew && !n.joined {
			// Store the configuration that bootstrap will create, so that node.json is written only once.
			r.Members = membership{Index: 1, Servers: singleVoter(n.id)}
		}
	})
}

// openMachine opens a database that has been verified.
func (n *Node) openMachine(name string) (*fsm.Machine, error) {
	return fsm.Open(n.path(name), n.reg, fsm.Options{Log: n.log, SkipVerify: true, Full: func(err error) { n.setFull(&n.stateFull, err) }})
}

// diagnose verifies the log and the database concurrently, because both are read in full. It leaves
// the log open if it is intact. Its error is a failure other than damage.
func (n *Node) diagnose() (d diagnosis, err error) {
	var wg sync.WaitGroup
	wg.Go(func() { d.db, d.dbErr = fsm.Inspect(n.path(stateName), n.reg) })
	n.store, d.logErr = n.openExpectedLog()
	wg.Wait()
	for _, err := range []error{d.logErr, d.dbErr} {
		if err != nil && !isFileDamage(err) {
			return d, err
		}
	}
	var span logSpan
	if d.logErr == nil {
		if span, err = readSpan(n.store); err != nil {
			return d, err
		}
	}
	// A gap in the database's write-ahead log (WAL) is normal after a power failure. It counts as
	// damage only if the Raft log is damaged too, or if a lost command is too old for that cause.
	logIsDamaged := d.logErr != nil
	if d.db.WALHasGap && (logIsDamaged || n.lacksOldCommand(d.db.Applied, span.last)) {
		d.db.WALDamaged = true
	}
	if d.dbErr == nil {
		d.dbErr = n.checkDatabaseAgainstLog(d.db, span, logIsDamaged)
	}
	applied := d.db.Applied
	if n.abstains() {
		// The leader is still refilling this node's log, which may therefore end before the database.
		// An index of 0 turns that part of the check off.
		applied = 0
	}
	if err := span.check(applied); err != nil && d.logErr == nil {
		d.logErr = fmt.Errorf("%w: %s: %w", logstore.ErrDamaged, n.path(logFile), err)
		return d, n.closeLog()
	}
	return d, nil
}

// openExpectedLog opens the log. A missing log is damage if node.json says that the log was created
// (Begun). The exception is a node that abstains from voting: it has discarded its log on purpose, to
// receive it again.
func (n *Node) openExpectedLog() (*logstore.Store, error) {
	if n.record.Load().Begun && !n.abstains() && isMissing(n.path(logFile)) {
		return nil, fmt.Errorf("%w: %s is missing from an initialized node", logstore.ErrDamaged, n.path(logFile))
	}
	return logstore.Open(n.path(logFile))
}

// isFileDamage reports whether err means that the log or the database is corrupt or unreadable.
func isFileDamage(err error) bool {
	return errors.Is(err, logstore.ErrDamaged) || errors.Is(err, fsm.ErrDamaged) || damage.IsUnreadable(err)
}

// checkDatabaseAgainstLog returns an error if a database that is intact in itself has lost changes.
func (n *Node) checkDatabaseAgainstLog(db fsm.Inspection, span logSpan, logIsDamaged bool) error {
	// A damaged log cannot be read, so assume that it had entries.
	hadLog := span.last > 0 || logIsDamaged
	switch {
	// The database has lost changes that were durable when the snapshot was taken.
	case db.Applied < span.durable:
		return fmt.Errorf("%w: %s is at index %d, but the snapshot is at index %d",
			fsm.ErrBehind, n.path(stateName), db.Applied, span.durable)
	// The database is empty, although the log or a damaged WAL shows that it had contents.
	case db.Missing && hadLog, db.WALDamaged && db.Applied == 0:
		return fmt.Errorf("%w: %s is missing or empty", fsm.ErrDamaged, n.path(stateName))
	}
	return nil
}

// maxWritebackDelay bounds the age of the writes that a power failure can undo. Linux starts to
// write them to the disk after about 30 seconds.
const maxWritebackDelay = 5 * time.Minute

// lacksOldCommand reports whether the first command that the database lacks is more than
// maxWritebackDelay older than the log's last entry. A power failure cannot explain such a loss.
func (n *Node) lacksOldCommand(applied, last uint64) bool {
	var l, newest raft.Log
	for index := applied + 1; index < last && n.store.GetLog(index, &l) == nil; index++ {
		if l.Type == raft.LogCommand {
			return n.store.GetLog(last, &newest) == nil && newest.AppendedAt.Sub(l.AppendedAt) > maxWritebackDelay
		}
	}
	return false
}

// closeLog closes the log, if it is open, so that it can be replaced.
func (n *Node) closeLog() error {
	s := n.store
	n.store = nil
	if s == nil {
		return nil
	}
	return s.Close()
}

// logSpan holds the indexes that a log and its snapshot cover.
type logSpan struct {
	first, last uint64 // an empty log has first = snapshot+1 and last = snapshot
	snapshot    uint64 // the last log index that the snapshot covers
	durable     uint64 // the database's index when the snapshot was taken
	through     uint64 // up to this index, the database may be ahead of the log; see check
	installing  bool   // a received snapshot is being installed; see resumeInstall
}

func readSpan(s *logstore.Store) (span logSpan, err error) {
	snap, snapErr := readSnapshot(s, snapshotKey)
	incoming, incomingErr := readSnapshot(s, incomingKey) // a snapshot from another node
	first, firstErr := s.FirstIndex()
	last, lastErr := s.LastIndex()
	if snap != nil {
		span.snapshot, span.through = snap.Meta.Index, snap.Through
		span.durable, err = fsm.ReferenceIndex(snap.Reference)
	}
	if last == 0 { // the log is empty
		first, last = span.snapshot+1, span.snapshot
	}
	span.first, span.last, span.installing = first, last, incoming != nil
	return span, errors.Join(err, snapErr, incomingErr, firstErr, lastErr)
}

// check returns an error if the log lacks entries at its end or its start. It must reach both the
// snapshot's index and applied, which is the database's index. A database that was received from
// another node may be ahead of the log up to s.through. The log must also start no later than right
// after the snapshot.
func (s logSpan) check(applied uint64) error {
	switch {
	case s.installing: // the log need not match the database until the installation is complete
	case applied > max(s.last, s.through), s.last < s.snapshot:
		return fmt.Errorf("it ends at index %d, but the database is at index %d and the snapshot at index %d", s.last, applied, s.snapshot)
	case s.first > s.snapshot+1:
		return fmt.Errorf("it starts at index %d, and no snapshot covers the earlier entries", s.first)
	}
	return nil
}
