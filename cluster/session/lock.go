package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// ErrLocked means that another process is using the data directory. Two processes would issue the
// same epochs and sequence numbers.
var ErrLocked = errors.New("data directory is in use by another node")

const lockName = "lock"

// CheckWritable returns an error unless a data directory has been locked before and is still writable.
// It writes nothing, and does not wait for a frozen file system. It opens a file, because ext4 may
// still claim that a directory is writable after an error.
func CheckWritable(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

// Lock locks an existing data directory for this process, or returns ErrLocked. The kernel releases
// the lock when the process ends for any reason.
func Lock(dir string) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = ErrLocked
		}
		return nil, fmt.Errorf("lock %s: %w; stop that node, or choose another directory with --data", dir, err)
	}
	return func() {
		// Unlock explicitly. Closing the file is not enough, because a child process shares the
		// lock between its fork and its exec.
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
		_ = f.Close()
	}, nil
}
