package fsm

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"shoal/cluster/state"
)

// Errors returned by Open, Restore, Hash and Err.
var (
	// ErrDamaged means that the database is corrupt. The file is left unchanged.
	ErrDamaged = errors.New("database is corrupt")
	// ErrTooNew means that a newer program wrote the database.
	ErrTooNew = errors.New("database was written by a newer version of Shoal")
	// ErrBehind means that the database is older than the snapshot that refers to it.
	ErrBehind = errors.New("database is older than its Raft snapshot")
	// ErrDiverged means that this node's state does not match the hash in a Check command.
	ErrDiverged = errors.New("this node's state has diverged from the leader's")
	// ErrClosed is the cause when a machine is used after Close.
	ErrClosed = errors.New("database is closed")
)

// damagedError returns an ErrDamaged that names the file.
func damagedError(path, detail string) error {
	if strings.HasSuffix(path, incomingSuffix) {
		return fmt.Errorf("%w: snapshot received from another node: %s. The snapshot was rejected", ErrDamaged, detail)
	}
	return fmt.Errorf("%w: %s: %s", ErrDamaged, path, detail)
}

// unknownProgram is the program argument of the following functions if the required Shoal version is
// not known.
const unknownProgram = ""

// tooNewError returns the ErrTooNew for a database file that this program is too old to open. The
// program parameter is the required Shoal version.
func tooNewError(path, detail, program string) error {
	if strings.HasSuffix(path, incomingSuffix) {
		path = "snapshot received from another node"
	}
	return fmt.Errorf("%w: %s: %s. %s", ErrTooNew, path, detail, installAdvice(program))
}

// tooOldError is like tooNewError for a log entry that this program is too old to apply. It returns a
// state.ErrUnknownKind.
func tooOldError(program string) error {
	return fmt.Errorf("%w. %s", state.ErrUnknownKind, installAdvice(program))
}

// installAdvice returns the advice for a node whose program is too old. The parameter is the
// required Shoal version.
func installAdvice(program string) string {
	version := "the Shoal version that the other nodes run (or that last ran here)"
	if program != unknownProgram {
		version = "Shoal " + program
	}
	return "Install " + version + " or later on this node and restart it. No data was lost. " +
		"To go back to an earlier version, restore a backup from before the upgrade"
}

// stoppedError returns the error for a read from a stopped machine.
func stoppedError(cause error) error { return fmt.Errorf("%w: %w", state.ErrUnavailable, cause) }

// notAppliedError returns the error for an entry that was not applied. The entry stays in the log
// and may be applied after a restart.
func notAppliedError(cause error) error { return fmt.Errorf("%w: %w", state.ErrUnknownOutcome, cause) }

// sqliteCode returns the extended result code of a SQLite error, or 0 for any other error. The low
// byte (code & 0xff) is the primary result code, such as SQLITE_IOERR for SQLITE_IOERR_READ.
func sqliteCode(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code()
	}
	return 0
}

// isConstraint reports whether err is a constraint violation or a key of the wrong type.
func isConstraint(err error) bool {
	c := sqliteCode(err) & 0xff
	return c == sqlite3.SQLITE_CONSTRAINT || c == sqlite3.SQLITE_MISMATCH
}

// isCorrupt reports whether err means that the file is corrupt or unreadable.
func isCorrupt(err error) bool {
	switch c := sqliteCode(err); c & 0xff {
	case sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB:
		return true
	case sqlite3.SQLITE_IOERR:
		return c == sqlite3.SQLITE_IOERR_READ || c == sqlite3.SQLITE_IOERR_CORRUPTFS || c == sqlite3.SQLITE_IOERR_DATA
	}
	return false
}

// isSchemaMismatch reports whether one of the machine's own statements failed because it does not
// match the tables.
func isSchemaMismatch(err error) bool { return sqliteCode(err)&0xff == sqlite3.SQLITE_ERROR }

// isStorageError reports whether err comes from the disk or SQLite itself rather than from a
// command's statement. The whole transaction must then be abandoned.
func isStorageError(err error) bool {
	switch sqliteCode(err) & 0xff {
	case sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR, sqlite3.SQLITE_NOMEM,
		sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED, sqlite3.SQLITE_INTERRUPT,
		sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_CANTOPEN,
		sqlite3.SQLITE_READONLY, sqlite3.SQLITE_PROTOCOL, sqlite3.SQLITE_INTERNAL:
		return true
	}
	return false
}

// fullDiskThreshold is the free space, in bytes, below which a failed write is attributed to a full
// disk.
const fullDiskThreshold = 1 << 20

// nearlyFull reports whether the disk that holds path has run out of blocks or inodes.
func nearlyFull(path string) bool {
	var s syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(path), &s); err != nil {
		return false
	}
	outOfBlocks := s.Bavail*uint64(s.Bsize) < fullDiskThreshold
	outOfInodes := s.Files > 0 && s.Ffree == 0 // Files is 0 on a file system without an inode limit
	return outOfBlocks || outOfInodes
}

// freeSpace returns the bytes that are free on the disk that holds path, or 0 if that is unknown.
func freeSpace(path string) uint64 {
	var s syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(path), &s); err != nil {
		return 0
	}
	return s.Bavail * uint64(s.Bsize)
}

// isTransient reports whether err is transient: the disk is full, or another program has locked the
// database.
func isTransient(err error, path string) bool {
	switch c := sqliteCode(err); c & 0xff {
	case sqlite3.SQLITE_FULL, sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED:
		return true
	case sqlite3.SQLITE_IOERR:
		// SQLite reports a full disk as FULL for most writes, but as an I/O error for shared memory
		// and a few related cases.
		switch c {
		case sqlite3.SQLITE_IOERR_WRITE, sqlite3.SQLITE_IOERR_TRUNCATE,
			sqlite3.SQLITE_IOERR_SHMSIZE, sqlite3.SQLITE_IOERR_SHMOPEN, sqlite3.SQLITE_IOERR_SHMMAP:
			return nearlyFull(path)
		}
	}
	return false
}
