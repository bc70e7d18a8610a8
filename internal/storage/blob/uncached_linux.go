package blob

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// readUncached reads the start of a file past the page cache, and returns an error only if the
// device fails. The file may be absent, and its file system need not support direct I/O.
func readUncached(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECT|unix.O_NOATIME, 0)
	if err != nil {
		return nil // Store.probe reports a file that cannot be opened
	}
	defer f.Close()
	// Direct I/O needs an aligned buffer.
	page, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil // a lack of memory is not a failure of the device
	}
	defer func() { _ = unix.Munmap(page) }()
	_, err = unix.Read(int(f.Fd()), page)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EINTR) {
		return nil // direct I/O is not supported, or a signal has interrupted the read
	}
	// Any other error counts, not only EIO: the block layer reports a medium error as ENODATA, and
	// an offline device as ENODEV.
	return err
}

// devicePath returns the entry, in the sysfs directory list, of the block device that holds dir. It
// returns "" if dir is unavailable.
func devicePath(list, dir string) string {
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil {
		return ""
	}
	return fmt.Sprintf("%s/%d:%d", list, unix.Major(uint64(st.Dev)), unix.Minor(uint64(st.Dev)))
}
