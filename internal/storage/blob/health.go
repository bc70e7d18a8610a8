package blob

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

// ErrDiskMissing means that the recordings belong on a disk that is not mounted.
var ErrDiskMissing = errors.New("the recordings disk is not connected")

var errDiskStalled = errors.New("it does not respond")

// Two files distinguish an empty mount point from an empty store.
const (
	// expectedMarker is in the data directory if the recordings are on a separate disk. On the
	// appliance, package provision creates it before the disk is first mounted.
	expectedMarker = "recordings-disk"
	// diskMarker is in the recordings directory of such a disk.
	diskMarker = ".disk"
	markerText = "Shoal uses this file to detect a missing or failed recordings disk.\n"
)

const (
	// checkInterval is how often Run checks the disk and looks for spooled recordings.
	checkInterval = 3 * time.Second
	// idleReadInterval is how often Run reads from an idle disk. Each read wakes a hard disk.
	idleReadInterval = 6 * time.Hour
	// stallTimeout is how long a read may take. It allows for a disk that has to spin up.
	stallTimeout = time.Minute
)

// diskHealth is the state of the recordings disk. Store.mu guards it.
type diskHealth struct {
	err        error       // the last result of Err
	dir        fs.FileInfo // the recordings directory that the caches describe; nil after a failure
	generation int         // increases each time that the disk returns
	attaching  bool        // a call of Err is refreshing the caches
	readErr    error       // the result of the last uncached read
	readSince  time.Time   // when the running read started, or zero
	readAt     time.Time   // when the last read ended
	listed     bool        // the kernel listed the disk's device at the last check
}

// Err returns nil if the recordings disk is present and working, ErrDiskMissing if it is not
// mounted, and another error if it has failed, hangs or is read-only. It makes a few system calls that
// the kernel answers from its cache, except that the first call after the disk's return measures the
// recordings again.
func (s *Store) Err() error {
	err := s.checkDisk()
	if err == nil && s.hasStalledWrite() {
		return describeFailure(errDiskStalled)
	}
	return err
}

// checkDisk is like Err, but ignores hanging writes. Recorders use it, because they must write
// what they have buffered as soon as the disk responds, even if another recorder's write has not
// returned yet. It also updates s.health, starts to use a disk that has returned, and logs each
// change.
func (s *Store) checkDisk() error {
	dir, err := s.probe()
	s.mu.Lock()
	h := &s.health
	if err == nil {
		err = h.readErr
	}
	if err == nil && !h.readSince.IsZero() && s.now().Sub(h.readSince) > stallTimeout {
		err = errDiskStalled
	}
	// Nothing has to be updated if the directory is the known one, or another call is attaching
	// it.
	if err == nil && (h.attaching || os.SameFile(dir, h.dir)) {
		defer s.mu.Unlock()
		return h.err
	}
	if err == nil {
		// The directory is new, or has returned after a failure.
		h.attaching = true
		s.mu.Unlock()
		err = s.attach(dir)
		s.mu.Lock()
		h.attaching = false
		h.generation++
	}
	if err != nil {
		dir = nil
		if !errors.Is(err, ErrDiskMissing) {
			err = describeFailure(err)
		}
	}
	previous := h.err
	h.dir, h.err = dir, err
	// Clear the cache of open recordings and the cached free space if the disk has just been
	// attached (err is nil) or has just failed (previous is nil).
	if err == nil || previous == nil {
		s.openCache.Purge()
		s.diskCheckedAt = time.Time{}
	}
	s.mu.Unlock()
	switch {
	case err != nil && previous == nil:
		s.log.Error("recordings disk is unavailable", "error", err)
	case err == nil && previous != nil:
		s.log.Info("recordings disk is available again")
	}
	return err
}

// describeFailure omits the path from err, because stream owners see the message.
func describeFailure(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	return fmt.Errorf("the recordings disk has failed: %w", err)
}

// probe checks that the recordings directory is on the right disk and is writable, without writing.
func (s *Store) probe() (fs.FileInfo, error) {
	dir, err := os.Stat(s.recordingsDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrDiskMissing
	}
	if err != nil {
		return nil, err
	}
	// After an error, ext4 refuses to open files for writing, but may still claim to be writable.
	// Opening the marker for writing therefore detects more than checkWritable does.
	marker, err := os.OpenFile(filepath.Join(s.recordingsDir, diskMarker), os.O_WRONLY, 0)
	switch {
	case err == nil:
		return dir, marker.Close()
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case sameDevice(dir, s.dataInfo) && exists(s.expectedFile):
		// A separate disk is expected, but the directory is only its empty mount point.
		return nil, ErrDiskMissing
	}
	return dir, checkWritable(s.recordingsDir)
}

// attach starts to use the recordings directory that dir describes, and measures its recordings.
// If the directory is on a separate disk, attach creates both marker files.
func (s *Store) attach(dir fs.FileInfo) error {
	if !sameDevice(dir, s.dataInfo) {
		for _, path := range []string{s.expectedFile, filepath.Join(s.recordingsDir, diskMarker)} {
			if exists(path) {
				continue
			}
			// A failure is only logged, because a full disk must stay usable, so that recordings
			// can be deleted from it.
			if err := atomicfile.Write(path, []byte(markerText), 0o640); err != nil {
				s.log.Warn("failed to mark the recordings disk", "error", err)
			}
		}
	}
	return s.measure()
}

// ForgetDisk stops waiting for a missing disk, so that recordings are stored in the data directory
// from now on. It does nothing unless Err returns ErrDiskMissing.
func (s *Store) ForgetDisk() error {
	if !errors.Is(s.Err(), ErrDiskMissing) {
		return nil
	}
	if err := os.MkdirAll(s.recordingsDir, 0o750); err != nil {
		return fmt.Errorf("create media directory: %w", err)
	}
	if err := os.Remove(s.expectedFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("forget the recordings disk: %w", err)
	}
	return atomicfile.Sync(filepath.Dir(s.expectedFile))
}

// Run watches the recordings disk and moves spooled recordings to it, until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.runMover(ctx) })
	for range retry.Every(ctx, checkInterval) {
		s.checkDevice()
	}
	wg.Wait()
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
