package fsm

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"modernc.org/sqlite"

	"shoal/cluster/state"
)

const (
	applicationID = 0x53686f61 // "Shoa", in SQLite's header
	baseVersion   = 1          // version of baseTables, in SQLite's header
	magic         = "SQLite format 3\x00"
	minPageSize   = 512 // minimum page size in bytes
	// writeVersionOffset locates a byte in the header. Above 2, SQLite opens the file read-only.
	writeVersionOffset = 18
)

// Inspection describes a database that has passed verification.
type Inspection struct {
	Applied uint64 // index of the last applied command
	Missing bool   // the file is missing or empty
	// HasWAL is set if the database was not closed, so a power failure may have undone commits.
	HasWAL bool
	// WALDamaged is set if commits after Applied were lost to damage in the write-ahead log.
	WALDamaged bool
	// WALHasGap is set if the write-ahead log has commits after an invalid frame. Frames are not
	// synced, so the cause can be either damage or a power failure.
	WALHasGap bool
}

// Inspect verifies a database as Open does, without opening it for writing, and also checks its
// write-ahead log (WAL) for damage. Like Open, it first completes a restore that a crash interrupted.
func Inspect(path string, reg *state.Registry) (Inspection, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Inspection{}, fmt.Errorf("inspect database: %w", err)
	}
	if err := finishRestore(path); err != nil {
		return Inspection{}, err
	}
	i, err := verifyFile(path, reg)
	if err != nil {
		return i, err
	}
	if wal, err := os.Open(path + "-wal"); err == nil {
		defer wal.Close()
		i.HasWAL = true // unless it is known to be empty
		if info, err := wal.Stat(); err == nil {
			i.HasWAL = info.Size() > 0
		}
		i.WALDamaged, i.WALHasGap = inspectWAL(wal)
	}
	return i, nil
}

// verifyFile verifies a database before anything writes to it: its type, its integrity, its
// checksum, and that this program supports its versions. A missing or empty file is valid.
func verifyFile(path string, reg *state.Registry) (Inspection, error) {
	isNew, err := checkHeader(path)
	if err != nil {
		return Inspection{Missing: isNew}, err
	}
	if isNew {
		return Inspection{Missing: true}, nil
	}
	// Open the file read-only, because closing a writable connection would checkpoint the WAL and
	// so modify the file.
	params := []string{"mode=ro"}
	if nearlyFull(path) {
		// There may be no room for the WAL's index. If SQLite cannot write to that file, it builds
		// the index in memory (sqlite.org/wal.html#read_only_databases).
		if err := os.WriteFile(path+"-shm", nil, 0o600); err != nil {
			return Inspection{}, fmt.Errorf("inspect database: %w", err)
		}
		params = append(params, "readonly_shm=1")
	}
	db := openPool(1, connector{&sqlite.Driver{}, dsn(path, copierPragmas, params...)})
	defer db.Close()
	ctx := context.Background()
	tx, err := db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err == nil {
		defer tx.Rollback() //nolint:errcheck // it only reads
		err = verifyContents(ctx, tx, path, reg)
	}
	if sqliteCode(err) == readonlyRollback {
		// The creating process was killed before it enabled the WAL. The writer will roll the file
		// back to empty.
		return Inspection{}, nil
	}
	var cp checkpoint
	var isCreated bool
	if err == nil {
		isCreated, err = state.HasTable(ctx, tx, "meta")
	}
	// A database without the meta table is still empty, and its applied index is 0.
	if isCreated {
		cp, err = readCheckpoint(ctx, tx)
	}
	if err != nil {
		return Inspection{}, wrapDBError(path, "inspect database", err)
	}
	return Inspection{Applied: cp.applied}, nil
}

// readonlyRollback is SQLITE_READONLY_ROLLBACK (sqlite.org/rescode.html): a rollback journal needs
// recovery, which a read-only connection cannot do.
const readonlyRollback = 776

// checkHeader checks the SQLite header, and reports whether the file is missing or empty.
func checkHeader(path string) (isNew bool, err error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(path + "-wal"); err == nil {
			return false, damagedError(path, "file is missing, but its write-ahead log "+path+"-wal exists")
		}
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("open database: %w", err)
	}
	defer f.Close()
	b := make([]byte, minPageSize)
	n, err := io.ReadFull(f, b)
	switch {
	case n == 0 && errors.Is(err, io.EOF):
		return true, nil
	case err != nil && !errors.Is(err, io.ErrUnexpectedEOF):
		return false, fmt.Errorf("read database: %w", err)
	case n < minPageSize || !bytes.HasPrefix(b, []byte(magic)) || b[writeVersionOffset] > 2:
		return false, damagedError(path, "invalid SQLite header")
	}
	return false, nil
}

// verifyContents verifies a database's contents and versions.
func verifyContents(ctx context.Context, q state.Querier, path string, reg *state.Registry) error {
	var tableCount, id, version int64
	err := q.QueryRowContext(ctx, `SELECT (SELECT count(*) FROM sqlite_schema), application_id, user_version
		FROM pragma_application_id, pragma_user_version`).
		Scan(&tableCount, &id, &version)
	switch {
	case err != nil:
		return wrapDBError(path, "inspect database", err)
	case tableCount == 0 && id == 0:
		return nil // power failed while the database was being created
	case id != applicationID:
		return damagedError(path, "not a Shoal database")
	case version > baseVersion:
		reason := fmt.Sprintf("format version is %d, but this binary supports up to %d", version, baseVersion)
		return tooNewError(path, reason, unknownProgram)
	}
	if err := checkIntegrity(ctx, q, path); err != nil {
		return err
	}
	if err := checkFullText(ctx, q, path); err != nil {
		return wrapDBError(path, "inspect database", err)
	}
	cp, err := readCheckpoint(ctx, q)
	if err != nil {
		return wrapDBError(path, "inspect database", err)
	}
	if err := verifyRows(ctx, q, path, cp); err != nil {
		return err
	}
	versions, err := readVersions(ctx, q)
	if err != nil {
		return wrapDBError(path, "inspect database", err)
	}
	return checkVersionsSupported(path, versions, reg.Versions())
}

// checkVersionsSupported returns ErrTooNew if a database uses versions that this program lacks.
func checkVersionsSupported(path string, versions, supported state.Versions) error {
	if supported.Covers(versions) {
		return nil
	}
	if versions.Commands > supported.Commands {
		reason := fmt.Sprintf("command version is %d, but this binary supports up to %d", versions.Commands, supported.Commands)
		return tooNewError(path, reason, versions.Program)
	}
	for _, name := range slices.Sorted(maps.Keys(versions.Schemas)) {
		switch storedVersion, supportedVersion := versions.Schemas[name], supported.Schemas[name]; {
		case supportedVersion == 0:
			return tooNewError(path, "unknown schema "+name, versions.Program)
		case storedVersion > supportedVersion:
			reason := fmt.Sprintf("schema %s has version %d, but this binary supports up to %d", name, storedVersion, supportedVersion)
			return tooNewError(path, reason, versions.Program)
		}
	}
	return nil
}

// checkIntegrity runs SQLite's integrity_check.
func checkIntegrity(ctx context.Context, q state.Querier, path string) error {
	// The report lists at most three problems, or has the single row "ok".
	problems, err := state.List(ctx, q, "integrity report", state.ScanColumn[string], `PRAGMA integrity_check(3)`)
	if err != nil {
		return wrapDBError(path, "inspect database", err)
	}
	if problems = slices.DeleteFunc(problems, func(s string) bool { return s == "ok" }); len(problems) > 0 {
		return damagedError(path, strings.Join(problems, "; "))
	}
	return nil
}

// verifyRows recomputes the checksum of all rows and compares it with cp.
func verifyRows(ctx context.Context, q state.Querier, path string, cp checkpoint) error {
	l, err := readLayout(ctx, q)
	if err != nil {
		return wrapDBError(path, "inspect database", err)
	}
	s, err := l.sumRows(ctx, q)
	if err != nil {
		return wrapDBError(path, "inspect database", err)
	}
	if s != cp.rowSum {
		return damagedError(path, "data checksum mismatch")
	}
	return nil
}

// errCheckpointChecksum means that the meta row does not match its checksum.
var errCheckpointChecksum = errors.New("applied index does not match its checksum")

// readCheckpoint reads the only row of the meta table: the last applied log index, the cluster's
// time, and the checksum of all data rows ("sum"). It verifies the three against the row's own
// checksum ("seal"). This checkpoint is unrelated to SQLite's WAL checkpoints.
func readCheckpoint(ctx context.Context, q state.Querier) (cp checkpoint, err error) {
	var applied int64
	var rawSum, checksum []byte
	err = q.QueryRowContext(ctx, `SELECT applied, time, sum, seal FROM meta`).Scan(&applied, &cp.time, &rawSum, &checksum)
	if err != nil {
		return cp, state.RowError(err, "metadata", errCheckpointChecksum)
	}
	cp.applied = uint64(applied)
	if cp.rowSum, err = parseSum(rawSum); err != nil {
		return cp, errCheckpointChecksum
	}
	if !cp.verify(checksum) {
		return cp, errCheckpointChecksum
	}
	return cp, nil
}

// readVersions reads the schema versions and the version of the Raft commands that the cluster uses.
// The table "active" holds the latter. Until the first Upgrade creates that table, the commands are
// those of the first release.
func readVersions(ctx context.Context, q state.Querier) (v state.Versions, err error) {
	v = state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{}}
	if err := state.Each(ctx, q, "schema versions", func(r state.Row) error {
		var name string
		var version int
		err := r.Scan(&name, &version)
		v.Schemas[name] = version
		return err
	}, `SELECT package, version FROM schema ORDER BY package`); err != nil {
		return v, err
	}
	hasActiveTable, err := state.HasTable(ctx, q, "active")
	if err == nil && hasActiveTable {
		err = q.QueryRowContext(ctx, `SELECT commands, program FROM active`).Scan(&v.Commands, &v.Program)
	}
	if err != nil {
		return v, fmt.Errorf("read active versions: %w", err)
	}
	return v, nil
}

// wrapDBError wraps a database error for the operator. Errors that indicate corruption become
// ErrDamaged.
func wrapDBError(path, action string, err error) error {
	switch {
	case errors.Is(err, ErrDamaged), errors.Is(err, ErrTooNew):
		return err
	case isCorrupt(err), isSchemaMismatch(err), errors.Is(err, errCheckpointChecksum):
		return damagedError(path, err.Error())
	case isTransient(err, path):
		return fmt.Errorf("%s: %w. Free up space on the disk that holds %s, stop any other process using the file, and restart",
			action, err, path)
	}
	return fmt.Errorf("%s: %w", action, err)
}
