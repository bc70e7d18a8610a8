// Package ballast reserves disk space in a placeholder file, and gives it back to the file system
// when an essential write finds the disk full. Its functions are safe for concurrent use.
package ballast

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"shoal/internal/sys/damage"
	"shoal/internal/sys/diskio"
)

const (
	// FileName is the name of the placeholder file.
	FileName = "ballast"
	// FullSize is the size of an unused ballast, in bytes.
	FullSize = 8 << 20

	// firstStepBytes is how much WriteFile releases at first. It is enough for a small file and the
	// spare copy that damage.WriteFile keeps. Any surplus could be taken by whatever has filled the
	// disk.
	firstStepBytes = 64 << 10
)

// Size returns the number of bytes that are reserved in dir.
func Size(dir string) int64 {
	info, err := os.Stat(filepath.Join(dir, FileName))
	if err != nil {
		return 0
	}
	return info.Size()
}

// Fill creates the ballast in dir, or restores it to FullSize. It returns an errors.ErrUnsupported if
// the file system cannot reserve space.
func Fill(dir string) error {
	return withLock(dir, os.O_CREATE, func(f *os.File) error {
		if err := diskio.Allocate(f, FullSize); err != nil {
			return &fs.PathError{Op: "allocate", Path: f.Name(), Err: err}
		}
		return nil
	})
}

// Release frees the given number of bytes from the ballast in dir, or all that it has left.
func Release(dir string, bytes int64) error {
	const noExtraFlags = 0 // unlike Fill, do not create a missing ballast
	return withLock(dir, noExtraFlags, func(f *os.File) error {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		return f.Truncate(max(0, info.Size()-bytes))
	})
}

// withLock opens the ballast, and keeps other callers from resizing it until use returns.
func withLock(dir string, flag int, use func(*os.File) error) error {
	f, err := os.OpenFile(filepath.Join(dir, FileName), os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
	if err == nil {
		err = use(f)
	}
	return errors.Join(err, f.Close())
}

// WriteFile is like damage.WriteFile. On a full disk it uses the ballast in the file's directory.
func WriteFile(path string, content []byte) error {
	dir := filepath.Dir(path)
	// Release twice as much after each failure, until the write succeeds or the ballast is empty.
	for step := int64(firstStepBytes); ; step *= 2 {
		err := damage.WriteFile(path, content)
		// Stop on success, on an error other than a full disk, or if nothing is left to release.
		if !errors.Is(err, syscall.ENOSPC) || Size(dir) == 0 {
			return err
		}
		if releaseErr := Release(dir, step); releaseErr != nil {
			return errors.Join(err, releaseErr)
		}
	}
}
