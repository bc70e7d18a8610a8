package blob

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

// storeOnDisk returns a store whose separate disk holds one synced recording of 1000 bytes.
func storeOnDisk(t *testing.T) (s *Store, disk *smalldisk.Disk, data string) {
	data, disk = t.TempDir(), smalldisk.NewDisk(t, 512<<20)
	disk.Plug(filepath.Join(data, "recordings"))
	s, _ = open(t, data)
	record(t, s, session, "main-1-init0.mp4", 1000)
	dir, err := os.Open(s.recordingsDir)
	err = errors.Join(err, unix.Syncfs(int(dir.Fd())), dir.Close(), s.MarkFinished(session), s.Err())
	assert.NoError(t, err)
	return s, disk, data
}

func TestDiskFailsAndReturns(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	for name, tc := range map[string]struct {
		fail func(*smalldisk.Disk)
		want error
	}{
		"unplugged":    {(*smalldisk.Disk).Unplug, ErrDiskMissing},
		"dropped out":  {(*smalldisk.Disk).Fail, syscall.EIO},
		"dead at idle": {(*smalldisk.Disk).FailSilently, syscall.EIO},
		"read-only":    {(*smalldisk.Disk).SetReadOnly, syscall.EROFS},
	} {
		t.Run(name, func(t *testing.T) {
			running, disk, data := storeOnDisk(t)
			tc.fail(disk)
			restarted, _ := open(t, data)
			for _, s := range []*Store{running, restarted} {
				s.readMarker()
				if err := s.Err(); !errors.Is(err, tc.want) || strings.Contains(err.Error(), data) {
					t.Errorf("Err() = %v, want %v without a path", err, tc.want)
				}
				if _, ok := s.Free(); ok || s.Create(other, func(string) error { return nil }) == nil {
					t.Error("the store accepts files without its disk")
				}
			}
			disk.Plug(running.recordingsDir)
			for _, s := range []*Store{running, restarted} {
				s.readMarker()
				if _, ok := s.Free(); !ok || s.Usage() != 1000 {
					t.Errorf("after the disk's return: Err() = %v, Usage() = %d, want nil, 1000", s.Err(), s.Usage())
				}
			}
		})
	}
}

func TestForgetDisk(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	s, disk, data := storeOnDisk(t)
	assert.NoError(t, s.ForgetDisk()) // has no effect on a connected disk
	disk.Unplug()
	record(t, s, other, "main-1-init0.mp4", 500)
	if files, _ := os.ReadDir(s.recordingsDir); len(files) > 0 {
		t.Errorf("the mount point holds %v", files)
	}
	if files, _ := fs.Glob(s.FS(), "*/*.mp4"); len(files) != 1 {
		t.Errorf("a backup would hold %q, want the spooled file", files)
	}
	assert.NoError(t, errors.Join(s.MarkFinished(other), s.ForgetDisk(), s.move(t.Context(), other)))
	if s, _ = open(t, data); s.Err() != nil || s.Usage() != 500 || s.isSpooled(other) {
		t.Errorf("Err() = %v, Usage() = %d, spooled = %t, want nil, 500, false", s.Err(), s.Usage(), s.isSpooled(other))
	}
}

func TestMoveKeepsFilesThatItCannotCopy(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	s, disk, _ := storeOnDisk(t)
	disk.Unplug()
	record(t, s, other, "main-1-init0.mp4", 500) // has no index
	disk.Plug(s.recordingsDir)
	if err := errors.Join(s.MarkFinished(other), s.move(t.Context(), other)); err == nil || !s.isSpooled(other) {
		t.Errorf("move() = %v, spooled = %t, want an error, true", err, s.isSpooled(other))
	}
}

func TestChecksDoNotWrite(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	s, _, data := storeOnDisk(t)
	watch, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	assert.NoError(t, err)
	defer unix.Close(watch)
	for _, dir := range []string{data, s.recordingsDir} {
		_, err := unix.InotifyAddWatch(watch, dir, unix.IN_CREATE|unix.IN_MODIFY|unix.IN_ATTRIB|unix.IN_DELETE)
		assert.NoError(t, err)
	}
	s, _ = open(t, data)
	s.readMarker()
	assert.NoError(t, s.Err())
	events := make([]byte, 4096)
	if n, _ := unix.Read(watch, events); n > 0 {
		t.Errorf("files changed: %q", events[:n])
	}
}
