package recorder

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// A recording's disk can fail, or be unplugged and return. This file closes the files, opens the
// directory again, and works out where each rendition's writer must continue. A run is one set of
// files with contiguous segments. A window holds a rendition's recent segments in memory, from
// which segments that the disk has lost can be written again.

// Storage locates a recording on a disk that can disappear and return. A recorder makes one call
// at a time.
type Storage interface {
	// Open returns the recording's directory, or why it is unavailable. The recorder has no files
	// open during the call.
	Open() (dir string, err error)
	// Check returns an error if the directory from Open must no longer be used.
	Check() error
}

// storageError is an error from Storage.Check.
type storageError struct{ error }

func (e storageError) Unwrap() error { return e.error }

func (c *Config) checkStorage() error {
	if c.Storage == nil {
		return nil
	}
	if err := c.Storage.Check(); err != nil {
		return storageError{err}
	}
	return nil
}

// needsReopen reports whether err may mean that the open files are on a disk that is gone.
func needsReopen(err error) bool {
	_, fromStorage := errors.AsType[storageError](err)
	_, fromSystem := errors.AsType[syscall.Errno](err)
	return fromStorage || (fromSystem && !errors.Is(err, ErrNoRoom))
}

// checkFiles closes the files if their disk has failed or changed, and tries to open the recording
// again. Afterwards, r.openErr is nil if the writers may write.
func (r *Recorder) checkFiles(now time.Time, final bool) {
	if now.Before(r.checkAt) && !final {
		return
	}
	r.checkAt = now.Add(retryDelay)
	failed := slices.ContainsFunc(r.allWriters(), func(rw *renditionWriter) bool { return rw.filesFailed })
	if r.openErr == nil && !failed && r.cfg.checkStorage() == nil {
		return
	}
	var closed []*renditionWriter
	for _, rw := range r.allWriters() {
		if rw.w != nil {
			rw.abandon()
			closed = append(closed, rw)
		}
		rw.partsWritten, rw.filesFailed = 0, false
	}
	const repair = true // the files may be half written
	r.openErr = r.open(repair)
	if r.openErr == nil {
		return
	}
	// A disk that has gone may not have received the last writes, even if closing succeeded.
	for _, rw := range closed {
		rw.latest.needsRecovery = true
	}
	if r.fault == nil {
		r.cfg.Metrics.countFault()
	}
}

// open reads what the directory holds, after repairing it if requested, and lets the writers
// continue from there.
func (r *Recorder) open(repair bool) error {
	if r.cfg.Storage != nil {
		dir, err := r.cfg.Storage.Open()
		if err != nil {
			return err
		}
		r.dir = dir
	}
	if err := os.MkdirAll(r.dir, 0o750); err != nil {
		return fmt.Errorf("create recording directory: %w", explainNoSpace(err))
	}
	if repair {
		if _, err := recording.Repair(r.dir); err != nil {
			return explainNoSpace(err)
		}
	}
	existing, err := recording.Open(r.dir)
	if err != nil {
		return err
	}
	r.base, r.resumedRenditions = existing.Summary(), existing.Renditions()
	for _, rw := range r.allWriters() {
		rw.resume(existing)
	}
	return nil
}

// runExtent is what a renditionWriter has written to its latest run.
type runExtent struct {
	run           recording.Run
	init          *media.Init
	start, end    time.Duration // media times of its complete segments
	next          uint64        // number of the segment after the last complete one
	needsRecovery bool          // writing or closing failed, so the disk may hold less or more
}

// follow keeps track of the window, and of the media that is lost, while nothing can be written.
func (rw *renditionWriter) follow(w *live.Window) {
	if w != nil && w != rw.window {
		rw.window = w
		rw.seekStart(w)
	}
}

// resume continues after the last segment that has survived in rec. Segments that never reached the
// disk are written again if they are still in memory.
func (rw *renditionWriter) resume(rec *recording.Recording) {
	rw.dir = rec.Dir()
	rw.bytes, rw.duration = 0, 0 // Recorder.base now counts what is on the disk
	rw.retryAt = time.Time{}
	written := &rw.latest
	// This writer has written nothing yet, so the runs on the disk are from an earlier recorder.
	if written.init == nil && len(rec.Runs(rw.id)) > 0 {
		rw.hasGap = true
	}
	if written.needsRecovery {
		written.needsRecovery = false
		rw.recoverLatestRun(rec)
	}
}

// recoverLatestRun compares what was written to the latest run with what the disk holds of it, and
// moves the writer back to where the run ends on the disk.
func (rw *renditionWriter) recoverLatestRun(rec *recording.Recording) {
	written := &rw.latest
	// Find where the latest run ends on the disk, which may be before the end of what was written
	// to it. diskNext is the number after its last segment there, and diskEnd that segment's end time.
	diskNext, diskEnd := written.run.First, written.start
	count := rec.Len(written.run)
	if last, _ := rec.Segments(written.run, count-1, count); len(last) == 1 {
		diskNext, diskEnd = last[0].Number+1, last[0].Start+last[0].Duration
	}
	// What the disk still holds counts as synced. The rest is written again or counted as lost.
	missing := written.end - diskEnd
	rw.synced = max(0, rw.synced+rw.unsynced-missing)
	rw.unsynced = 0
	// If the writer has skipped past this run since, the missing end is not written again.
	hasSkippedAhead := rw.nextSegment > max(written.next, diskNext)
	if hasSkippedAhead {
		rw.addLost(max(0, missing)) // skip has counted the rest
		return
	}
	// Move the writer back to where the run ends on the disk, so that it writes the rest again.
	rw.lastRecordableBeforeNext -= missing
	rw.nextSegment, rw.timeline, rw.recordedEnd = diskNext, written.init, diskEnd
	// If a run that followed a gap has lost all of its segments, the next run must mark that gap.
	if count == 0 && written.run.Discontinuity {
		rw.hasGap = true
	}
	// Repair may have kept only the first chunks of the run's last segment. In that case the rest
	// of that segment is lost, and the next run follows a gap.
	s := rw.window.Segment(diskNext - 1)
	endsWithSegment := s != nil && s.Complete && s.Start+s.Duration == diskEnd
	if count > 0 && !endsWithSegment {
		rw.hasGap = true
		if s != nil && s.Init == written.init {
			rw.addLost(max(0, s.Start+s.Duration-diskEnd))
			rw.recordedEnd = s.Start + s.Duration
		}
	}
	rw.seekStart(rw.window)
}
