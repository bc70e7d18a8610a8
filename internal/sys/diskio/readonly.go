package diskio

import (
	"errors"
	"syscall"
)

// IsReadOnly reports whether err means that a file system has stopped accepting writes. After a disk
// error, ext4 returns either of these errors, depending on the kernel.
func IsReadOnly(err error) bool { return errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO) }
