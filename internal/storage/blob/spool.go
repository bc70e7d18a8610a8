package blob

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

// SpoolDir is the subdirectory of the data directory for recordings that began while the recordings
// disk was unavailable. Such a recording is "spooled" until it has been moved to that disk. It
// cannot be written to the disk's empty mount point, because mounting the disk would hide it.
const SpoolDir = "recordings-spool"

// moveRetryDelay is the wait after a failed move, unless the disk is reconnected first.
const moveRetryDelay = 10 * time.Minute

func (s *Store) isSpooled(session string) bool { return exists(filepath.Join(s.spoolDir, session)) }

// parentOf returns the directory that holds a recording. The spool has precedence, because the
// disk's copy is incomplete during a move.
func (s *Store) parentOf(session string) string {
	if s.isSpooled(session) {
		return s.spoolDir
	}
	return s.recordingsDir
}

// runMover moves spooled recordings to the disk whenever it is available, until ctx ends.
func (s *Store) runMover(ctx context.Context) {
	retryAt := map[string]time.Time{}
	lastGeneration := 0
	for range retry.Poll(ctx, checkInterval) {
		sessions, _ := listIDs(s.spoolDir, "") // most nodes have no spool
		if len(sessions) == 0 {
			clear(retryAt)
			continue
		}
		generation, err := s.generation()
		if err != nil {
			continue
		}
		// The generation changes when a disk is attached. Retry the failed moves at once then,
		// because the arrival of the disk may itself have made a move fail.
		if generation != lastGeneration {
			lastGeneration = generation
			clear(retryAt)
		}
		for _, session := range sessions {
			if s.now().Before(retryAt[session]) {
				continue
			}
			if err := s.move(ctx, session); err != nil && ctx.Err() == nil {
				s.log.Warn("failed to move a recording to the recordings disk; it stays in the data directory",
					"session", session, "error", err)
				retryAt[session] = s.now().Add(moveRetryDelay)
			}
		}
	}
}

// sharesDevice reports whether the recordings directory is known to be on the same file system as
// the data directory.
func (s *Store) sharesDevice() bool {
	dir, err := os.Stat(s.recordingsDir)
	if err != nil {
		return false
	}
	return sameDevice(dir, s.dataInfo)
}

// move moves a spooled recording to the disk. If the recording is growing, move copies what exists
// so far, and its recorder completes the move in Target.Open.
func (s *Store) move(ctx context.Context, session string) error {
	// s.copied marks a growing recording that an earlier call has copied as far as it could.
	s.mu.Lock()
	awaitsRecorder := s.growing[session] && s.copied[session]
	s.mu.Unlock()
	if awaitsRecorder {
		return nil
	}
	// Copy most of the recording before taking s.moveMu, because copying is slow. No copy is needed
	// if the spool and the recordings share a file system, where finishMove only has to rename.
	if !s.sharesDevice() {
		if err := s.copyToDisk(ctx, session); err != nil {
			return err
		}
	}
	s.moveMu.Lock()
	defer s.moveMu.Unlock()
	if s.IsGrowing(session) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.copied[session] = true
		return nil
	}
	if err := s.finishMove(ctx, session); err != nil {
		return err
	}
	return s.MarkFinished(session)
}

// copyToDisk adds the spooled segments that the disk lacks. It succeeds only if one disk was
// mounted throughout.
func (s *Store) copyToDisk(ctx context.Context, session string) error {
	before, err := s.generation()
	if err != nil {
		return err
	}
	dst, staging := filepath.Join(s.recordingsDir, session), filepath.Join(s.recordingsDir, stagingPrefix+session)
	// The disk may hold the start of the broadcast, cut off by a power failure.
	if _, err := recording.Repair(dst); err != nil {
		return err
	}
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	err = recording.MergeDir(ctx, filepath.Join(s.spoolDir, session), dst, staging, s.Disk().Spare())
	if err = errors.Join(err, os.RemoveAll(staging)); err != nil {
		return err
	}
	s.fillSampleCaches(ctx, dst)
	after, err := s.generation()
	// A new generation means that the disk went away during the copy, which may be incomplete.
	if err == nil && after != before {
		return ErrDiskMissing
	}
	return err
}

// generation is like checkDisk, and also returns a number that changes when the disk returns.
func (s *Store) generation() (int, error) {
	err := s.checkDisk()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.health.generation, err
}

// finishMove moves the rest of a spooled recording. The caller must hold s.moveMu, and no writer
// may be active.
func (s *Store) finishMove(ctx context.Context, session string) error {
	if err := s.Err(); err != nil {
		return err
	}
	src := filepath.Join(s.spoolDir, session)
	// Renaming fails if the disk is another file system, or already has some of the recording. The
	// segments are then copied, and the spooled files are deleted afterwards.
	if os.Rename(src, filepath.Join(s.recordingsDir, session)) != nil {
		if err := s.moveByCopying(ctx, session, src); err != nil {
			return err
		}
	}
	s.log.Info("recording moved to the recordings disk", "session", session)
	return nil
}

// moveByCopying repairs the spooled recording in src, copies it to the disk, and then deletes it.
// It fails if a file is damaged, because that file could not be copied.
func (s *Store) moveByCopying(ctx context.Context, session, src string) error {
	report, err := recording.Repair(src)
	if err != nil {
		return err
	}
	if len(report.Damaged) > 0 {
		return fmt.Errorf("cannot copy %s: %w", strings.Join(report.Damaged, ", "), recording.ErrDamaged)
	}
	if err := s.copyToDisk(ctx, session); err != nil {
		return err
	}
	return s.removeSpooled(session)
}

// removeSpooled deletes the spool's copy of a recording, if there is one.
func (s *Store) removeSpooled(session string) error {
	if err := checkUUID(session); err != nil {
		return err
	}
	if !s.isSpooled(session) {
		return nil
	}
	trash := filepath.Join(s.spoolDir, trashPrefix+session)
	if err := os.Rename(filepath.Join(s.spoolDir, session), trash); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("delete recording: %w", err)
	}
	return errors.Join(atomicfile.Sync(s.spoolDir), os.RemoveAll(trash), os.RemoveAll(filepath.Join(s.spoolDir, stagingPrefix+session)))
}

// FS returns the recordings directory as it will be once the spooled recordings have moved there.
func (s *Store) FS() fs.FS { return storeFS{s} }

type storeFS struct{ store *Store }

func (f storeFS) parent(name string) fs.FS {
	if session, _, _ := strings.Cut(name, "/"); checkUUID(session) == nil {
		return os.DirFS(f.store.parentOf(session))
	}
	return os.DirFS(f.store.recordingsDir)
}

func (f storeFS) Open(name string) (fs.File, error) { return f.parent(name).Open(name) }

// ReadDir implements fs.ReadDirFS. For the root, it merges the disk's entries with the spooled
// recordings, and omits the disk's marker.
func (f storeFS) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(f.parent(name), name)
	if name != "." {
		return entries, err
	}
	spooled, _ := os.ReadDir(f.store.spoolDir) // most nodes have no spool
	entries = slices.Concat(
		slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == diskMarker }),
		slices.DeleteFunc(spooled, func(e fs.DirEntry) bool { return checkUUID(e.Name()) != nil }),
	)
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return slices.CompactFunc(entries, func(a, b fs.DirEntry) bool { return a.Name() == b.Name() }), err
}
