package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/diskio"
)

const (
	// allocationStep is the unit of preallocation in bytes. A log of 5,000 entries takes about 2
	// MB.
	allocationStep = 256 << 10
	// initialMmapSize is bbolt's initial mmap size. A file that outgrows it must be remapped, which
	// waits for readers.
	initialMmapSize = 16 << 20
)

// Store is a Raft log on disk. It is safe for concurrent use.
type Store struct {
	path string
	file *os.File // opened by bbolt; used for preallocation

	dbMu     sync.RWMutex // read-locked to use db, write-locked to close it
	db       *bbolt.DB
	closed   bool
	panicked atomic.Bool // bbolt has panicked and may hold its locks
	writeMu  sync.Mutex  // serializes writes

	first, last atomic.Uint64 // entry indexes; 0 if the log is empty
	allocated   int64         // preallocated bytes; guarded by writeMu

	stagedMu sync.Mutex
	staged   map[string][]byte // values for the next write (see Stage); changes need writeMu too

	failed atomic.Pointer[error] // the permanent error, if any
}

var (
	_ raft.LogStore          = (*Store)(nil)
	_ raft.MonotonicLogStore = (*Store)(nil)
	_ raft.StableStore       = (*Store)(nil)
)

// Open opens or creates the log at path and verifies all of it. It returns ErrDamaged, ErrLocked or
// a file system error.
func Open(path string) (*Store, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("open raft log: %w", err)
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := create(path); err != nil {
			return nil, fmt.Errorf("create raft log: %w", err)
		}
	}
	indexes, err := verifyFile(path)
	if err != nil {
		return nil, err
	}
	s := &Store{path: path, staged: map[string][]byte{}}
	s.first.Store(indexes.first)
	s.last.Store(indexes.last)
	if err := s.catchPanic(s.connect); err != nil {
		return nil, err
	}
	return s, nil
}

// verifyFile verifies the file, and fails if another process has it open.
func verifyFile(path string) (checkResult, error) {
	f, err := os.Open(path)
	if err != nil {
		return checkResult{}, fmt.Errorf("open raft log: %w", err)
	}
	defer f.Close()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return checkResult{}, fmt.Errorf("%w: %s", ErrLocked, path)
	} else if err != nil {
		return checkResult{}, fmt.Errorf("lock raft log: %w", err)
	}
	// Unlock explicitly. Closing the file is not enough, because a child process shares the lock
	// between its fork and its exec.
	defer unix.Flock(int(f.Fd()), unix.LOCK_UN)
	info, err := f.Stat()
	if err != nil {
		return checkResult{}, fmt.Errorf("open raft log: %w", err)
	}
	// The check reads pages in random order, which is slow on an SD card without read-ahead.
	diskio.Prefetch(f, info.Size())
	c, err := check(f, info.Size())
	if err != nil {
		return checkResult{}, damagedError(path, "%v", err)
	}
	return c, nil
}

// options returns bbolt's settings. The page size is fixed, so that an SD card can move to another
// machine. The freelist is written with every change, at the cost of one page. Otherwise bbolt would
// walk the tree after each failed change, on a goroutine that catchPanic cannot protect.
func (s *Store) options() *bbolt.Options {
	return &bbolt.Options{
		Timeout: time.Second, PageSize: pageSize, FreelistType: bbolt.FreelistMapType, InitialMmapSize: initialMmapSize, NoStatistics: true,
		OpenFile: func(name string, flag int, mode os.FileMode) (f *os.File, err error) {
			f, err = os.OpenFile(name, flag, mode)
			s.file = f
			return f, err
		},
	}
}

// connect opens a verified file with bbolt.
func (s *Store) connect() error {
	db, err := bbolt.Open(s.path, 0o600, s.options())
	if err != nil {
		return fmt.Errorf("open %s: %w", s.path, err)
	}
	db.AllocSize = allocationStep
	s.db = db
	return nil
}

// create writes an empty log under a temporary name and renames it into place.
func create(path string) error {
	temporary := path + ".new"
	if err := os.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s := &Store{path: temporary}
	if err := s.connect(); err != nil {
		return err
	}
	err := s.db.Update(func(tx *bbolt.Tx) error {
		for _, b := range [][]byte{logBucket, stableBucket} {
			if _, err := tx.CreateBucket(b); err != nil {
				return err
			}
		}
		return nil
	})
	if err := errors.Join(err, s.db.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	return atomicfile.Sync(filepath.Dir(path))
}

// Err returns the permanent error that makes the store reject all calls, or nil.
func (s *Store) Err() error {
	if err := s.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// fail makes err the store's permanent error, unless it has one already, and returns err.
func (s *Store) fail(err error) error {
	s.failed.CompareAndSwap(nil, &err)
	return err
}

// catchPanic calls f, and converts a panic in bbolt or a fault in the mapped file to a permanent
// ErrDamaged.
func (s *Store) catchPanic(f func() error) (err error) {
	previousSetting := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(previousSetting)
	defer func() {
		if p := recover(); p != nil {
			s.panicked.Store(true)
			err = s.fail(damagedError(s.path, "%v", p))
		}
	}()
	return f()
}

// read calls f in a read-only transaction.
func (s *Store) read(f func(*bbolt.Tx) error) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	if s.closed {
		return ErrClosed
	}
	if err := s.Err(); err != nil {
		return err
	}
	return s.catchPanic(func() error { return s.db.View(f) })
}

// write calls f in a transaction that adds about size bytes. The transaction also stores the values
// that Stage has queued. On success the change is on disk. An error from f is returned unchanged. A
// failed commit makes the store fail permanently, unless the disk is merely full. The caller must
// hold s.writeMu.
func (s *Store) write(size int, f func(*bbolt.Tx) error) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	if s.closed {
		return ErrClosed
	}
	if err := s.Err(); err != nil {
		return err
	}
	return s.catchPanic(func() error {
		committing := false
		err := s.db.Update(func(tx *bbolt.Tx) error {
			if err := s.prepareWrite(tx, size); err != nil {
				return err
			}
			err := f(tx)
			committing = err == nil
			return err
		})
		switch {
		case err == nil:
			s.stagedMu.Lock()
			clear(s.staged)
			s.stagedMu.Unlock()
			return nil
		// The change failed before anything was written, so the store remains usable.
		case !committing:
			return err
		case IsFull(err):
			return fmt.Errorf("write raft log: %w", err)
		default:
			return s.fail(fmt.Errorf("cannot persist the raft log: write %s: %w. Check the disk, then restart the node", s.path, err))
		}
	})
}

// prepareWrite does what every write begins with. It allocates space for about size bytes, renews the
// index of the last command, and stores the staged values.
func (s *Store) prepareWrite(tx *bbolt.Tx, size int) error {
	// The margin is a rough allowance for partly filled pages and for the pages that bbolt copies.
	sizeWithMargin := tx.Size() + 2*int64(size) + allocationStep/4
	// A change that adds nothing can usually reuse pages, so it is attempted even on a full disk.
	if err := s.allocate(sizeWithMargin); err != nil && (size > 0 || !IsFull(err)) {
		return fmt.Errorf("allocate space for raft log: %w", err)
	}
	// The file stores the index of the last command, from which Salvage can tell after damage whether
	// commands were lost. Mark that index as still valid in this transaction.
	if err := renewLastCommandTx(tx); err != nil {
		return err
	}
	for key, value := range s.staged {
		if err := put(tx, []byte(key), value); err != nil {
			return err
		}
	}
	return nil
}

// allocate preallocates the file up to at least size bytes.
func (s *Store) allocate(size int64) error {
	if size <= s.allocated {
		return nil
	}
	size = (size + allocationStep - 1) / allocationStep * allocationStep
	for {
		err := diskio.Allocate(s.file, size)
		switch {
		case errors.Is(err, syscall.EINTR):
			continue
		case errors.Is(err, syscall.EOPNOTSUPP), errors.Is(err, syscall.ENOSYS):
			// Without preallocation, bbolt extends the file and a full disk is detected later.
		case err != nil:
			return err
		}
		s.allocated = size
		return nil
	}
}

// Close waits for calls in progress and closes the log. If bbolt has panicked, the file stays open
// and locked until the process ends.
func (s *Store) Close() error {
	s.dbMu.Lock()
	defer s.dbMu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	if s.panicked.Load() {
		return nil
	}
	if err := s.db.Close(); err != nil {
		return fmt.Errorf("close raft log: %w", err)
	}
	return nil
}
