package blob

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// OnSDCard reports whether the recordings are on an SD card or eMMC, which wear out with writes.
func (s *Store) OnSDCard() bool { return isSDCard(devicePath(s.deviceList, s.recordingsDir)) }

// isSDCard examines a device in sysfs, and the devices under an encrypted or logical volume.
func isSDCard(device string) bool {
	target, err := os.Readlink(device)
	if err != nil {
		return false
	}
	lower, _ := filepath.Glob(device + "/slaves/*")
	return strings.HasPrefix(filepath.Base(target), "mmcblk") || slices.ContainsFunc(lower, isSDCard)
}

// checkDevice tests the disk with a real read if a recording is being written, if the disk is
// suspect, or if idleReadInterval has passed. Otherwise it lets the disk spin down.
func (s *Store) checkDevice() {
	// Check whether the kernel still lists the device. Older kernels keep answering from the cache
	// after a mounted disk is unplugged, so a change in that list forces a real read.
	listed := exists(devicePath(s.deviceList, s.recordingsDir))
	s.mu.Lock()
	h := &s.health
	due := len(s.growing) > 0 || listed != h.listed || s.now().Sub(h.readAt) >= idleReadInterval
	if h.readErr != nil {
		due = true
	}
	h.listed = listed
	s.mu.Unlock()
	if due {
		s.readMarker()
	}
}

// readMarker reads the marker, a small file that identifies the recordings disk, and records the
// result in s.health. It bypasses the page cache, because the kernel does not notice that an idle
// disk has died. At the first error it replaces the marker, so that one bad sector does not disable
// the disk.
func (s *Store) readMarker() {
	s.mu.Lock()
	s.health.readSince = s.now()
	wasReadable := s.health.readErr == nil
	s.mu.Unlock()
	path := filepath.Join(s.recordingsDir, diskMarker)
	err := s.readUncached(path)
	if err != nil && wasReadable && s.replaceMarker() == nil {
		s.log.Warn("replaced an unreadable marker; the recordings disk may be wearing out", "error", err)
		err = s.readUncached(path)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.health.readSince, s.health.readAt, s.health.readErr = time.Time{}, s.now(), err
}

// replaceMarker rewrites the marker as a new file, and so moves it to another sector. It works on
// the open directory instead of a path, because the disk may be unmounted meanwhile. A marker
// written to the empty mount point would make the disk seem present.
func (s *Store) replaceMarker() error {
	dir, err := os.OpenRoot(s.recordingsDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	if _, err := dir.Lstat(diskMarker); err != nil {
		return err
	}
	const temporary = trashPrefix + "marker" // Open removes a leftover
	f, err := dir.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = f.WriteString(markerText)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return dir.Rename(temporary, diskMarker)
}
