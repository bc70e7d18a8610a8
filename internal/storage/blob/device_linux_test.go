package blob

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func TestIdleDiskIsRarelyRead(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	s, disk, _ := storeOnDisk(t)
	now, reads := time.Now(), 0
	s.now = func() time.Time { return now }
	s.readUncached = func(path string) error { reads++; return readUncached(path) }
	const checks = 10
	expect := func(state string, wantReads int, wantWorking bool) {
		t.Helper()
		reads = 0
		for range checks {
			now = now.Add(checkInterval)
			s.checkDevice()
		}
		if err := s.Err(); reads != wantReads || (err == nil) != wantWorking {
			t.Errorf("%s: %d reads and error %v, want %d reads, working: %t", state, reads, err, wantReads, wantWorking)
		}
	}
	expect("started", 1, true)
	expect("idle", 0, true)
	now = now.Add(idleReadInterval)
	expect("idle for hours", 1, true)
	record(t, s, other, "main-1-init0.mp4", 500)
	expect("recording", checks, true)
	assert.NoError(t, s.MarkFinished(other))
	disk.Fail()
	expect("dropped out", 0, false)
	disk.Plug(s.recordingsDir)
	expect("returned", 0, true)
	disk.FailSilently()
	s.deviceList = t.TempDir() // a mounted loop device cannot be removed
	expect("unplugged under an older kernel", checks, false)
}

func TestUnreadableMarkerIsReplacedOnce(t *testing.T) {
	if !smalldisk.Isolate(t) {
		return
	}
	s, disk, _ := storeOnDisk(t)
	original, err := os.Stat(filepath.Join(s.recordingsDir, diskMarker))
	assert.NoError(t, err)
	s.readUncached = func(path string) error {
		if info, _ := os.Stat(path); os.SameFile(info, original) {
			return syscall.ENODATA
		}
		return readUncached(path)
	}
	if s.readMarker(); s.Err() != nil {
		t.Errorf("with one bad sector: Err() = %v", s.Err())
	}

	reads := 0
	s.readUncached = func(string) error { reads++; return syscall.ENODATA }
	for range 3 {
		s.readMarker()
	}
	if reads != 4 || !errors.Is(s.Err(), syscall.ENODATA) {
		t.Errorf("with only bad sectors: %d reads and error %v, want one extra read and an error", reads, s.Err())
	}

	disk.Unplug()
	if s.replaceMarker() == nil || !errors.Is(s.Err(), ErrDiskMissing) {
		t.Errorf("a marker was written to the empty mount point: Err() = %v", s.Err())
	}
}
