package fsm

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/state"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

// maxReaders is the maximum number of concurrent read transactions; further transactions wait. Each
// transaction may use 1 MB of cache.
const maxReaders = 4

// Options configures a Machine. All fields are optional.
type Options struct {
	Log *slog.Logger
	// Full is called with an error when writes start to fail because the disk is full or another
	// program has locked the database. It is called with nil when writes succeed again. It must
	// return quickly and must not call the Machine.
	Full func(error)
	// SkipVerify makes Open skip its verification. It is meant for a new copy of a database that
	// has already been verified.
	SkipVerify bool
}

// Machine is a node's Raft state machine. It is safe for concurrent use.
type Machine struct {
	path   string
	reg    *state.Registry
	log    *slog.Logger
	onFull func(error)

	// writeMu guards the writer. It stays locked while a batch waits for disk space.
	writeMu sync.Mutex
	w       *writer
	recent  recentHashes // the checksums after the latest entries, for the Check command

	// A preview is an open transaction that shows the effect of a command without committing it. A
	// frozen preview is a file copy of a preview, which serves reads while the preview is rebuilt.
	//
	// previewMu guards the following fields, and the writer while a preview is open. It is locked
	// after writeMu. It is released while a preview is rebuilt, so that the frozen one can be read.
	previewMu   sync.Mutex
	preview     *preview      // must end before the writer is used; see lockWriter
	previewCost time.Duration // how long it took to apply the latest preview
	frozen      *frozenPreview
	onFrozen    chan time.Duration // gets previewCost; set while RefreshPreviews runs

	migrating        atomic.Bool // the current batch changes the schema
	inLengthyCommand atomic.Bool

	current atomic.Pointer[stateSummary] // as of the last commit; set while holding writeMu
	changes retry.Wakers                 // woken after current is set

	// poolMu is read-locked to use the pool, and write-locked to replace or close it.
	poolMu sync.RWMutex
	pool   *sql.DB
	tables *tableCache // replaced with the pool
	closed bool        // Close, or a failed restore, has closed the connections

	closing   chan struct{} // closed when Close begins
	closeOnce sync.Once
	failed    chan struct{}
	failOnce  sync.Once
	err       error // why the machine stopped; set before failed is closed
}

// stateSummary describes the state after a log entry: its checkpoint (log index, time and checksum;
// unrelated to SQLite's WAL checkpoints) and the schema and command versions in use. It is immutable
// once it is stored in Machine.current.
type stateSummary struct {
	checkpoint
	versions state.Versions // active versions; the map is never modified
}

var (
	_ raft.BatchingFSM = (*Machine)(nil)
	_ state.Reader     = (*Machine)(nil)
	_ state.Notifier   = (*Machine)(nil)
)

// Open opens or creates the database at path and verifies all of it; see the package comment. It
// returns ErrDamaged, ErrTooNew or a file system error.
func Open(path string, reg *state.Registry, o Options) (*Machine, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("open database: %w", err)
	}
	m := &Machine{path: path, reg: reg, log: o.Log, onFull: o.Full, closing: make(chan struct{}), failed: make(chan struct{})}
	if m.log == nil {
		m.log = slog.New(slog.DiscardHandler)
	}
	if m.onFull == nil {
		m.onFull = func(error) {}
	}
	if err := removeTemporaryCopies(path); err != nil {
		return nil, err
	}
	if err := finishRestore(path); err != nil {
		return nil, err
	}
	if !o.SkipVerify {
		if _, err := verifyFile(path, reg); err != nil {
			return nil, err
		}
	}
	if err := m.connect(); err != nil {
		return nil, err
	}
	return m, nil
}

// Migrating reports whether a schema migration is being written. On a slow disk, that takes
// minutes.
func (m *Machine) Migrating() bool { return m.migrating.Load() }

// IsBusy reports whether a migration or a lengthy command explains why a write is slow.
func (m *Machine) IsBusy() bool { return m.Migrating() || m.inLengthyCommand.Load() }

// connect opens the connections to a verified or missing database, and loads its checkpoint and
// versions.
func (m *Machine) connect() error {
	w, err := openWriter(m.path)
	if err != nil {
		return wrapDBError(m.path, "open database", err)
	}
	m.w = w
	if err := m.create(); err != nil {
		_ = w.close()
		return wrapDBError(m.path, "create database", err)
	}
	current, err := m.load()
	if err != nil {
		_ = w.close()
		return err
	}
	m.setCurrent(current)
	m.recent = recentHashes{}
	m.recent.add(current.checkpoint)
	m.pool = openPool(maxReaders, cachingConnector{connector{newDriver(), dsn(m.path, readerPragmas, exclusiveVFS)}})
	if err := fillPool(m.pool, maxReaders); err != nil {
		m.log.Warn("failed to open the database's readers in advance", "error", err)
	}
	m.tables = &tableCache{finalVersions: state.Versions{Schemas: m.reg.Versions().Schemas}}
	return nil
}

func (m *Machine) setCurrent(s *stateSummary) {
	m.current.Store(s)
	m.changes.Wake()
}

// create initializes an empty database in one transaction.
func (m *Machine) create() error {
	ctx := context.Background()
	var exists bool
	if err := m.w.conn.QueryRowContext(ctx, `SELECT count(*) > 0 FROM sqlite_schema`).Scan(&exists); err != nil {
		return err
	}
	if exists {
		return nil
	}
	tx, err := m.w.conn.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // it has been committed, or the error is on its way
	setID := fmt.Sprintf("PRAGMA application_id = %d", applicationID)
	setVersion := fmt.Sprintf("PRAGMA user_version = %d", baseVersion)
	for _, q := range append(baseTables, setID, setVersion) {
		if _, err := tx.Exec(q); err != nil {
			return err
		}
	}
	l, err := readLayout(ctx, tx)
	if err != nil {
		return err
	}
	var cp checkpoint
	if cp.rowSum, err = l.sumRows(ctx, tx); err != nil {
		return err
	}
	// The meta table has one row, with ID 1. The applied index and the time start at 0. "sum" is the
	// checksum of the data, and "seal" is the checksum of this row. "synced" is a dummy column that
	// Machine.sync writes to force a commit.
	const insert = `INSERT INTO meta (id, applied, time, sum, seal, synced) VALUES (1, 0, 0, ?, ?, 0)`
	if _, err := tx.Exec(insert, cp.rowSum.bytes(), cp.checksum()); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	return atomicfile.Sync(filepath.Dir(m.path))
}

// load reads the database's checkpoint and versions, and resets the writer to match.
func (m *Machine) load() (*stateSummary, error) {
	ctx := context.Background()
	cp, err := readCheckpoint(ctx, m.w.conn)
	if err != nil {
		return nil, wrapDBError(m.path, "read database metadata", err)
	}
	l, err := readLayout(ctx, m.w.conn)
	if err != nil {
		return nil, wrapDBError(m.path, "read database metadata", err)
	}
	versions, err := readVersions(ctx, m.w.conn)
	if err != nil {
		return nil, wrapDBError(m.path, "read database metadata", err)
	}
	m.w.layout, m.w.rowSum, m.w.err = l, cp.rowSum, nil
	return &stateSummary{cp, versions}, nil
}

// Applied returns the index of the last applied command, or 0 if there is none.
func (m *Machine) Applied() uint64 { return m.current.Load().applied }

// Time returns the cluster's time at the last applied command, which is at least the latest clock
// of any proposer. It is zero if no command has been applied.
func (m *Machine) Time() time.Time {
	if unixMillis := m.current.Load().time; unixMillis > 0 {
		return time.UnixMilli(unixMillis)
	}
	return time.Time{}
}

// Index implements state.Reader. It is the same as Applied.
func (m *Machine) Index() uint64 { return m.Applied() }

// NotifyChanges implements state.Notifier.
func (m *Machine) NotifyChanges(ctx context.Context, c chan<- struct{}) bool {
	m.changes.Add(ctx, c)
	return true
}

// Versions returns the active versions. The caller must not modify the result.
func (m *Machine) Versions() state.Versions { return m.current.Load().versions }

// Upgrade returns the command that migrates the state to the highest schema and command versions
// that are covered both by this program and by the supported parameter. It returns false if the
// state already has those versions. proposerID is the ID of the node that will propose the command.
func (m *Machine) Upgrade(proposerID string, supported state.Versions) (Upgrade, bool) {
	active, program := m.current.Load().versions, m.reg.Versions()
	target := program.Common(supported)
	if active.Covers(target) {
		return Upgrade{}, false
	}
	u := Upgrade{By: proposerID, Program: program.Program, Commands: max(active.Commands, target.Commands)}
	for _, s := range m.reg.Schemas() {
		if n := target.Schemas[s.Package]; n > active.Schemas[s.Package] {
			u.Schemas = append(u.Schemas, Raise{s.Package, n})
		}
	}
	return u, true
}

// SchemaBehind returns the commands, in order, that raise the state to this program's versions. It
// returns nil if the state already has those versions.
func (m *Machine) SchemaBehind() []state.Command {
	if u, needed := m.Upgrade("", m.reg.Versions()); needed {
		return []state.Command{u}
	}
	return nil
}

// Failed returns a channel that is closed when the machine stops because of an error; see Err.
func (m *Machine) Failed() <-chan struct{} { return m.failed }

// Err returns the error that stopped the machine, or nil.
func (m *Machine) Err() error {
	select {
	case <-m.failed:
		return m.err
	default:
		return nil
	}
}

// stop makes the machine reject all further calls.
func (m *Machine) stop(cause error) {
	m.failOnce.Do(func() {
		m.err = cause
		close(m.failed)
	})
}

// checkUsable returns an error if the machine is closed or has stopped.
func (m *Machine) checkUsable() error {
	select {
	case <-m.closing:
		return ErrClosed
	default:
		return m.Err()
	}
}

// Close interrupts any wait for disk space, waits for readers and closes the database. Calls from
// Raft during or after Close return errors.
func (m *Machine) Close() error {
	m.closeOnce.Do(func() { close(m.closing) })
	m.lockWriter()
	defer m.writeMu.Unlock()
	m.poolMu.Lock()
	defer m.poolMu.Unlock()
	if m.closed {
		return nil
	}
	m.closed = true
	if err := m.disconnect(); err != nil {
		return fmt.Errorf("close database: %w", err)
	}
	return nil
}

// disconnect closes the connections. The writer goes last, because the last connection checkpoints
// the WAL.
func (m *Machine) disconnect() error { return errors.Join(m.pool.Close(), m.w.close()) }
