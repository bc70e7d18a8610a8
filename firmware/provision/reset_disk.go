package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"
)

const (
	// diskBackupsDir is where package recovery keeps the automatic backups on the USB disk.
	diskBackupsDir = "recordings/.backups"
	// restrictionsSuffix marks the lists of withdrawals, such as deleted videos and revoked links.
	// A reset keeps these files with the recordings. They hold no logins or keys, and they are
	// still needed if the board is reset in order to join a server that was restored from a backup.
	restrictionsSuffix = ".restrictions"
	resetDiskTimeout   = 30 * time.Second
)

// resetDisk erases the backups on the USB disk, which hold every account and key. It runs only
// during the reset, because a disk that is connected later may have been brought for a restore.
func (s *System) resetDisk(ctx context.Context) error {
	device, err := s.findDisk(ctx, resetDiskTimeout)
	if err == nil {
		err = s.withDisk(ctx, device, s.eraseBackups)
	}
	if err != nil {
		s.logToCard("The backups on the USB disk still hold the old passwords and keys. Connect the disk and reset again.")
		return fmt.Errorf("erase the backups on the USB disk: %w", err)
	}
	return nil
}

// eraseBackups erases the files in diskBackupsDir of the mounted disk, except the lists of
// withdrawals.
func (s *System) eraseBackups() error {
	// The unprivileged node owns these files, so a symbolic link must not lead off the disk.
	disk, err := os.OpenRoot(s.path(diskMount))
	if err != nil {
		return err
	}
	defer disk.Close()
	err = fs.WalkDir(disk.FS(), diskBackupsDir, func(name string, file fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !file.Type().IsRegular() {
			return nil
		}
		if path.Ext(name) == restrictionsSuffix {
			return nil
		}
		return errors.Join(fillWithZeros(disk, name), disk.Remove(name))
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// fillWithZeros overwrites a file in place, because removing it would leave its content recoverable.
func fillWithZeros(root *os.Root, name string) error {
	f, err := root.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	zeros := make([]byte, 64<<10)
	for left := info.Size(); left > 0; left -= int64(len(zeros)) {
		if _, err := f.Write(zeros[:min(left, int64(len(zeros)))]); err != nil {
			return err
		}
	}
	return f.Sync()
}
