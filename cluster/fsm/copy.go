package fsm

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"modernc.org/sqlite"

	"shoal/cluster/state"
	"shoal/internal/sys/atomicfile"
)

// Suffixes of temporary files next to the database.
const (
	incomingSuffix = ".incoming" // a copy being received
	readySuffix    = ".ready"    // a verified copy that is about to replace the database
	outgoingSuffix = ".outgoing" // a copy being sent; a random number follows
)

// WriteCopy writes a copy of the database for Restore, and returns the index of the last command in
// it. It does not block changes, so w may be slow. The copy occupies disk space until WriteCopy
// returns. If Restore would reject the copy, WriteCopy writes nothing and returns ErrDamaged.
func (m *Machine) WriteCopy(w io.Writer) (index uint64, err error) {
	f, err := os.CreateTemp(filepath.Dir(m.path), filepath.Base(m.path)+outgoingSuffix+"*")
	if err != nil {
		return 0, fmt.Errorf("copy database: %w", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	var cp checkpoint
	err = m.copyInto(f.Name())
	if err == nil {
		cp, err = m.verifyCopy(f.Name())
	}
	if errors.Is(err, ErrDamaged) || isCorrupt(err) {
		m.log.Error("database copy failed verification", "error", err)
		return 0, fmt.Errorf("%w: a copy of %s failed verification. Restart the node to check and repair the database", ErrDamaged, m.path)
	}
	if err != nil {
		return 0, err
	}
	if _, err := io.Copy(w, f); err != nil {
		return 0, fmt.Errorf("copy database: %w", err)
	}
	return cp.applied, nil
}

// copyInto copies the database into the empty file at path.
func (m *Machine) copyInto(path string) error {
	m.poolMu.RLock()
	defer m.poolMu.RUnlock()
	if err := m.checkUsable(); err != nil {
		return stoppedError(err)
	}
	// Open a separate connection, because the readers are query-only and cannot run VACUUM INTO.
	db := openPool(1, connector{&sqlite.Driver{}, dsn(m.path, copierPragmas, exclusiveVFS)})
	_, err := db.Exec(`VACUUM INTO ?`, path)
	if err := errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("copy database: %w", err)
	}
	return nil
}

// verifyCopy verifies a database copy, and returns its applied index, time and checksum. SQLite
// copies a damaged value without noticing, so a successful copy can still be corrupt.
func (m *Machine) verifyCopy(path string) (cp checkpoint, err error) {
	err = readDBFile(path, func(q state.Querier) error {
		if err := verifyContents(context.Background(), q, path, m.reg); err != nil {
			return err
		}
		cp, err = readCheckpoint(context.Background(), q)
		return err
	})
	return cp, err
}

// readDBFile calls f with a read-only transaction on a database file, which must not change during
// the call.
func readDBFile(path string, f func(state.Querier) error) error {
	db := openPool(1, connector{&sqlite.Driver{}, dsn(path, copierPragmas, "mode=ro", "immutable=1")})
	defer db.Close()
	tx, err := db.BeginTx(context.Background(), &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return wrapDBError(path, "inspect database copy", err)
	}
	defer tx.Rollback() //nolint:errcheck // it only reads
	return f(tx)
}

// restoreCopy replaces the database with the copy in r. The caller must hold m.writeMu.
func (m *Machine) restoreCopy(r io.Reader) error {
	if err := m.receive(r); err != nil {
		if errors.Is(err, ErrTooNew) {
			m.stop(err) // otherwise the leader would resend the copy forever
		}
		return err
	}
	m.poolMu.Lock()
	defer m.poolMu.Unlock()
	if err := errors.Join(os.Rename(m.path+incomingSuffix, m.path+readySuffix), atomicfile.Sync(filepath.Dir(m.path))); err != nil {
		return fmt.Errorf("restore database copy: %w", err)
	}
	// This is the point of no return. After a crash, Open completes the restore.
	if err := m.disconnect(); err != nil {
		m.log.Warn("failed to close the previous database", "error", err)
	}
	if err := finishRestore(m.path); err != nil {
		return m.failReopen(err)
	}
	if err := m.connect(); err != nil {
		return m.failReopen(err)
	}
	return nil
}

// failReopen stops the machine after its database was closed and could not be reopened.
func (m *Machine) failReopen(err error) error {
	m.closed = true
	m.stop(err)
	return err
}

// receive writes a copy next to the database and verifies all of it.
func (m *Machine) receive(r io.Reader) (err error) {
	path := m.path + incomingSuffix
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("restore database copy: %w", err)
	}
	defer func() {
		if err != nil {
			_ = os.Remove(path)
		}
	}()
	_, err = io.Copy(f, r)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("restore database copy: %w", err)
	}
	noData := errors.New("restore database copy: no data received")
	isEmpty, err := checkHeader(path)
	if err != nil {
		return errors.Join(err, noData)
	}
	if isEmpty {
		return noData
	}
	return readDBFile(path, func(q state.Querier) error { return verifyContents(context.Background(), q, path, m.reg) })
}

// removeTemporaryCopies removes the unfinished copies that a crash left. It must not run while the
// machine is open, because WriteCopy may be using one.
func removeTemporaryCopies(path string) error {
	dir := filepath.Dir(path)
	files, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("list temporary database copies: %w", err)
	}
	for _, f := range files {
		suffix, hasDatabaseName := strings.CutPrefix(f.Name(), filepath.Base(path))
		isTemporary := hasDatabaseName && (suffix == incomingSuffix || strings.HasPrefix(suffix, outgoingSuffix))
		if !isTemporary {
			continue
		}
		if err := os.Remove(filepath.Join(dir, f.Name())); err != nil {
			return fmt.Errorf("remove temporary database copy: %w", err)
		}
	}
	return nil
}

// finishRestore moves a verified copy into place, if there is one.
func finishRestore(path string) error {
	dir := filepath.Dir(path)
	if _, err := os.Stat(path + readySuffix); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("restore database copy: %w", err)
	}
	// The old WAL must be durably gone before the rename, or SQLite would replay it into the new
	// file.
	for _, p := range []string{path + "-wal", path + "-shm"} {
		if err := os.Remove(p); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("restore database copy: %w", err)
		}
	}
	if err := atomicfile.Sync(dir); err != nil {
		return err
	}
	if err := os.Rename(path+readySuffix, path); err != nil {
		return fmt.Errorf("restore database copy: %w", err)
	}
	return atomicfile.Sync(dir)
}
