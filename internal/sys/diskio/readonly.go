package diskio

import (
	"errors"
	"os"
	"syscall"
)

// IsReadOnly reports whether err means that a file system has stopped accepting writes. After a disk
// error, ext4 returns either of these errors, depending on the kernel.
func IsReadOnly(err error) bool { return errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO) }

// CheckWritable returns an error for which IsReadOnly is true, or nil. It writes nothing, and does not
// wait for a frozen file system. The file at path must exist, because ext4 may still claim that a
// directory is writable after an error.
func CheckWritable(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		return f.Close()
	}
	if IsReadOnly(err) {
		return err
	}
	return nil
}
