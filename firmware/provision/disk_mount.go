package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"
)

// spoolDir is the directory on the SD card ("the card") to which recordings are moved before the
// USB disk is mounted over the recordings directory, where the mount would hide them. The node
// plays them from the spool, and moves them to the disk. The path must match blob.SpoolDir.
const spoolDir = "/var/lib/shoal/recordings-spool"

// RefreshDisk handles a USB disk that was unplugged or plugged in while the node runs. It unmounts
// a disk that is gone. If connect is true and no disk is mounted, it then mounts the disk. It does
// nothing unless Boot requested a disk, and never formats one.
func (s *System) RefreshDisk(ctx context.Context, connect bool) error {
	if _, err := os.Stat(s.path(diskRequestFile)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	// systemd runs one unit for the unplugged device and one for the new device, and both call this
	// function. The lock keeps them from running it at the same time.
	lock, err := os.Open(s.path(runDir))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", runDir, err)
	}
	mounted, err := s.releaseLostDisk()
	if err != nil {
		return err
	}
	if mounted || !connect {
		return nil
	}
	const noWait = 0
	device, err := s.findDisk(ctx, noWait)
	if err == nil {
		err = s.mountRecordings(ctx, device)
	}
	if err != nil {
		s.logToCard(diskUnusedMessage, err)
	}
	return err
}

// releaseLostDisk unmounts the disk if its device is gone, and reports whether one is still mounted.
func (s *System) releaseLostDisk() (mounted bool, err error) {
	// The parent of the recordings directory is always on the card. If the recordings directory has
	// another device number, a disk is mounted over it.
	var card, disk unix.Stat_t
	if err := unix.Stat(s.path(filepath.Dir(recordingsDir)), &card); err != nil {
		return false, fmt.Errorf("stat the data directory: %w", err)
	}
	switch err := unix.Lstat(s.path(recordingsDir), &disk); {
	case errors.Is(err, unix.ENOENT), err == nil && disk.Dev == card.Dev:
		return false, nil // nothing is mounted over the recordings directory
	case err == nil:
		// The disk is still connected if its device number exists. That cannot be another disk's,
		// because the kernel does not reuse the number while the disk is mounted.
		number := fmt.Sprintf("%d:%d", unix.Major(uint64(disk.Dev)), unix.Minor(uint64(disk.Dev)))
		if _, err := os.Stat(s.path("/sys/dev/block", number)); err == nil {
			return true, nil
		}
	}
	// Either the device is gone, or the mounted directory can no longer be read.
	if err := detachMount(s.path(recordingsDir)); err != nil {
		return true, fmt.Errorf("unmount the lost disk: %w", err)
	}
	return false, nil
}

// coverCard moves the card's recordings to the spool, and then mounts onDisk, a directory of the
// USB disk, over the card's recordings directory. It works on open directories instead of paths,
// because the unprivileged node may be running, and could replace a path with a symbolic link.
func (s *System) coverCard(onDisk string) error {
	card, err := openDir(unix.AT_FDCWD, s.path(recordingsDir))
	if err != nil {
		return err
	}
	defer card.Close()
	spool, err := openDir(unix.AT_FDCWD, s.path(spoolDir))
	if err != nil {
		return err
	}
	defer spool.Close()
	if err := spoolRecordings(card, spool); err != nil {
		return err
	}
	bind := s.bind // set only by tests
	if bind == nil {
		bind = bindMount
	}
	if err := bind(onDisk, card); err != nil {
		return fmt.Errorf("mount the disk at %s: %w", recordingsDir, err)
	}
	// The node may have created recordings on the card between the first move and the mount. The
	// open directory still refers to the card, so they can be moved too.
	if err := spoolRecordings(card, spool); err != nil {
		s.Log.Warn("failed to move a new recording from under the USB disk", "error", err)
	}
	return nil
}

func openDir(parent int, name string) (*os.File, error) {
	fd, err := unix.Openat(parent, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open directory %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}

// spoolRecordings renames the recordings in one directory into another.
func spoolRecordings(from, to *os.File) error {
	// Rewind the directory, because coverCard lists it twice.
	if _, err := from.Seek(0, 0); err != nil {
		return err
	}
	names, err := from.Readdirnames(0)
	if err != nil {
		return err
	}
	for _, name := range names {
		if uuid.Validate(name) != nil {
			continue // not a recording, whose directory is named by a UUID
		}
		err := unix.Renameat(int(from.Fd()), name, int(to.Fd()), name)
		// If the destination already has a directory for this recording, move the files one by one.
		// A recording that has disappeared since the listing is not an error.
		if errors.Is(err, fs.ErrExist) {
			err = spoolFiles(from, to, name)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("move recording %s aside: %w", name, err)
		}
	}
	return nil
}

// spoolFiles moves the files of a recording that exists in both directories. It overwrites nothing.
func spoolFiles(from, to *os.File, recording string) error {
	src, err := openDir(int(from.Fd()), recording)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := openDir(int(to.Fd()), recording)
	if err != nil {
		return err
	}
	defer dst.Close()
	names, err := src.Readdirnames(0)
	for _, name := range names {
		statErr := unix.Fstatat(int(dst.Fd()), name, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW)
		if isNameFree := errors.Is(statErr, unix.ENOENT); isNameFree {
			err = errors.Join(err, unix.Renameat(int(src.Fd()), name, int(dst.Fd()), name))
		}
	}
	_ = unix.Unlinkat(int(from.Fd()), recording, unix.AT_REMOVEDIR) // fails unless it is empty
	return err
}
