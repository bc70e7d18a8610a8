package recorder

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// A window holds a rendition's recent segments in memory. This file copies them to disk, and
// accounts for the media that does not get there. Media is "lost" if it left the window before it
// was written. Lost media is also "unreceived" if its bytes never fully arrived from another node,
// so that the disk is not to blame. "Unrecorded" media is left out on purpose and is not lost.
// Complete segments that are not unrecorded are "recordable", and Window.Recordable is their total
// duration since the stream began.

// ErrNoRoom means that the disk is full or has reached its usage limit.
var ErrNoRoom = errors.New("the disk is full: delete recordings to free up space; " +
	"the stream continues, and recording resumes when space is available")

// renditionWriter records one rendition as a series of runs. A run is a set of files that holds
// contiguous segments with one init segment. Only its recorder's goroutine uses it.
type renditionWriter struct {
	id  media.RenditionID
	dir string
	cfg *Config

	w      *recording.Writer // nil between runs
	init   *media.Init       // init segment of w's run
	window *live.Window      // window at the last poll
	latest runExtent         // what has been written to the latest run

	started      bool   // the first segment to record has been found
	nextSegment  uint64 // number of the segment that is being written, or of the next segment
	partsWritten int    // how many of that segment's parts were passed to w
	// hasGap is set if the next segment is not contiguous with what was recorded.
	hasGap      bool
	hasFallback bool // some of the media is from the stream's fallback
	// runsAfterGap counts the runs that began after a gap. gaps is the count that is reported, and
	// catches up with runsAfterGap only when a segment has been completed.
	runsAfterGap, gaps int
	// recordedEnd is the end time of the last segment that was recorded or skipped. seenEnd is the
	// end time of the last segment seen. Times are comparable only between segments that share an
	// init segment, so the timeline field holds the init segment for these two times.
	timeline             *media.Init
	recordedEnd, seenEnd time.Duration
	lost                 time.Duration
	unrecorded           time.Duration // media that was left out on purpose
	// synced and unsynced are the durations of the segments written before and after the last sync.
	synced, unsynced time.Duration
	unreceived       time.Duration // the part of lost that this node never had in full
	awaitsMedia      bool          // the next segment's bytes are only on another node
	// lastRecordableBeforeNext is the result of recordableBeforeNext at the last poll. If that result
	// grows although nothing was written, the difference has left the window unwritten.
	lastRecordableBeforeNext time.Duration

	fault       error     // why recording is paused; nil while it runs
	filesFailed bool      // the recorder must reopen the directory before the next attempt
	retryAt     time.Time // time of the next attempt
	flushedAt   time.Time // time of the last write
	syncedAt    time.Time // time of the last fsync

	bytes    int64         // total size of the closed runs
	duration time.Duration // total duration of the closed runs
}

// poll records the new media in a window and returns its duration. The final flag is true for the
// last poll of a recording.
func (rw *renditionWriter) poll(w *live.Window, now time.Time, final bool) (newMedia time.Duration) {
	if w == nil {
		return 0
	}
	changed := w != rw.window
	rw.window = w
	if changed {
		rw.seekStart(w)
	}
	awaitsRetry := rw.fault != nil && now.Before(rw.retryAt) && !final
	if rw.filesFailed || awaitsRetry {
		return 0
	}
	var err error
	// Look for parts to write if the window is new, a failed write is due for a retry, no run is
	// open, or this is the last poll.
	if changed || rw.fault != nil || rw.w == nil || final {
		newMedia, err = rw.writeParts(w, final)
	}
	if err == nil {
		err = rw.flushIfDue(now, final)
	}
	if err != nil {
		rw.fail(err, now)
	}
	return newMedia
}

// seekStart finds the first segment to record when it is first called. On later calls, it skips
// segments that left the window before they could be recorded.
func (rw *renditionWriter) seekStart(w *live.Window) {
	if !rw.started && w.Last().Number < rw.cfg.From {
		return
	}
	oldest := rw.oldestPending(w)
	switch {
	case !rw.started:
		rw.started = true
		rw.nextSegment = max(oldest.Number, rw.cfg.From)
		s := w.Segment(rw.nextSegment)
		rw.timeline, rw.recordedEnd, rw.seenEnd = s.Init, s.Start, s.Start
		if rw.id == media.Main && rw.nextSegment > rw.cfg.From {
			rw.addLost(max(0, rw.recordableBeforeNext(w)-rw.lastRecordableBeforeNext)) // the disk has hung since the start
		}
	case oldest.Number > rw.nextSegment:
		lost := rw.skip(oldest)
		// Split the loss by its cause. expired is the recordable media that has left the window
		// since the last poll, which the disk was too slow to take. The rest never reached this
		// node.
		var expired time.Duration
		if !rw.awaitsMedia {
			expired = max(0, rw.recordableBeforeNext(w)-rw.lastRecordableBeforeNext)
		}
		rw.unreceived += max(0, lost-expired)
	}
	rw.updateSeenEnd(w)
}

// oldestPending returns the window's first listed segment, or an older one that has yet to be
// recorded. The stream keeps such segments in memory for the recorder, without listing them.
func (rw *renditionWriter) oldestPending(w *live.Window) *media.Segment {
	oldest := w.First()
	for {
		previous := w.Segment(oldest.Number - 1)
		if previous == nil || previous.Number < max(rw.nextSegment, rw.cfg.From) {
			return oldest
		}
		oldest = previous
	}
}

// updateSeenEnd advances seenEnd to the end of the newest segment whose init segment is rw.timeline,
// so that skip can count how much of that media is lost.
func (rw *renditionWriter) updateSeenEnd(w *live.Window) {
	s := w.Last()
	if s.Init != rw.timeline {
		s = w.Segment(s.Init.Segment - 1) // the last segment before the new init segment
	}
	if s != nil && s.Init == rw.timeline {
		rw.seenEnd = max(rw.seenEnd, s.Start+s.Duration)
	}
}

// writeParts passes new parts to the writer and finishes the segments that are complete.
func (rw *renditionWriter) writeParts(w *live.Window, final bool) (newMedia time.Duration, err error) {
	for s := w.Segment(rw.nextSegment); s != nil && rw.started; s = w.Segment(rw.nextSegment) {
		s = rw.localSegment(w, s, final)
		if s == nil {
			return newMedia, nil
		}
		if rw.cfg.DropoutOf != "" && !s.Complete {
			// This recording takes only the fallback media that fills a show's dropouts. The flags
			// that identify such a segment can change until it is complete.
			return newMedia, nil
		}
		if rw.cfg.omits(s) {
			if err := rw.omit(s); err != nil {
				return newMedia, err
			}
			if !s.Complete {
				return newMedia, nil
			}
			newMedia += s.Duration
			continue
		}
		if rw.partsWritten == len(s.Parts) && !s.Complete {
			return newMedia, nil
		}
		if !rw.cfg.hasRoom() {
			return newMedia, ErrNoRoom
		}
		if err := rw.ensureRun(s); err != nil {
			return newMedia, err
		}
		for ; rw.partsWritten < len(s.Parts); rw.partsWritten++ {
			rw.w.AddPart(s.Parts[rw.partsWritten])
			newMedia += s.Parts[rw.partsWritten].Duration
		}
		if !s.Complete {
			return newMedia, nil
		}
		if err := rw.finishSegment(s); err != nil {
			return newMedia, err
		}
	}
	return newMedia, nil
}

// omit leaves out a segment that must not be recorded, without counting it as lost. A segment can
// get that mark after its first parts were written. Closing the run removes those parts.
func (rw *renditionWriter) omit(s *media.Segment) error {
	rw.partsWritten = 0
	if rw.w != nil {
		if err := rw.close(); err != nil {
			return err
		}
	}
	if !s.Complete {
		return nil
	}
	rw.unrecorded += s.Duration
	rw.nextSegment = s.Number + 1
	rw.timeline, rw.recordedEnd = s.Init, s.Start+s.Duration
	rw.seenEnd = rw.recordedEnd
	hasRecorded := rw.duration > 0 // omitting the very start of a recording leaves no gap
	rw.hasGap = rw.hasGap || hasRecorded
	if rw.fault != nil && rw.cfg.hasRoom() {
		rw.fault = nil // there is nothing to retry
	}
	return nil
}

// localSegment returns s if its bytes are on this node or are not needed, and otherwise nil. On a
// relaying node, the bytes can arrive after the segment is listed. The final poll cannot wait for
// them, so localSegment then skips ahead to the first segment that it can return.
func (rw *renditionWriter) localSegment(w *live.Window, s *media.Segment, final bool) *media.Segment {
	rw.awaitsMedia = s.Absent() && !rw.cfg.omits(s)
	if !rw.awaitsMedia {
		return s
	}
	if !final {
		return nil
	}
	for s = w.Segment(s.Number + 1); s != nil; s = w.Segment(s.Number + 1) {
		if !s.Absent() || rw.cfg.omits(s) {
			rw.unreceived += rw.skip(s)
			return s
		}
	}
	return nil
}

// finishSegment finishes a segment once all its parts have been passed to the writer.
func (rw *renditionWriter) finishSegment(s *media.Segment) error {
	bytesBefore, start := rw.w.Bytes(), time.Now()
	rw.hasFallback = rw.hasFallback || s.Init.Reason == media.ReasonFallback
	if err := rw.w.EndSegment(s); err != nil {
		return err
	}
	rw.flushedAt = time.Now()
	rw.cfg.Metrics.observeWrite(rw.w.Bytes()-bytesBefore, rw.flushedAt.Sub(start))
	rw.nextSegment, rw.partsWritten = s.Number+1, 0
	rw.timeline, rw.recordedEnd = s.Init, s.Start+s.Duration
	rw.seenEnd, rw.fault = rw.recordedEnd, nil
	rw.gaps = rw.runsAfterGap
	rw.unsynced += s.Duration
	rw.latest.next, rw.latest.end = rw.nextSegment, rw.recordedEnd
	if recording.IsLanguage(rw.id) && rw.cfg.Languages != nil {
		rw.cfg.Languages.Written(rw.id, s)
	}
	return nil
}

// ensureRun starts a new run for a segment, unless the segment continues the open run.
func (rw *renditionWriter) ensureRun(s *media.Segment) error {
	if rw.w != nil {
		if rw.partsWritten > 0 || rw.continuesRun(s) {
			return nil
		}
		if err := rw.close(); err != nil {
			return err
		}
	}
	// A run must not be created in an empty mount point.
	if err := rw.cfg.checkStorage(); err != nil {
		return err
	}
	// Delete old runs at the start of every run, and not only after a full run. If the encoder
	// keeps reconnecting, no run ever reaches its full duration.
	if rw.cfg.Keep > 0 {
		freed, err := recording.TrimOldest(rw.dir, rw.id, rw.cfg.Keep)
		rw.bytes -= freed
		if err != nil {
			return err
		}
	}
	run := recording.RunOf(rw.id, s)
	run.RewindOnly, run.DropoutOf = rw.cfg.Keep > 0, rw.cfg.DropoutOf
	run.Discontinuity = run.Discontinuity || rw.hasGap
	create := recording.Create
	if rw.cfg.CachesSamples != nil && !rw.cfg.CachesSamples() {
		create = recording.CreateWithoutSampleCache
	}
	w, err := create(rw.dir, run, s.Init.Data[rw.id])
	if err != nil {
		return err
	}
	if rw.hasGap {
		rw.runsAfterGap++
	}
	rw.w, rw.init, rw.hasGap = w, s.Init, false
	rw.latest = runExtent{run: w.Run(), init: s.Init, start: s.Start, end: s.Start, next: s.Number}
	return nil
}

// continuesRun reports whether a new segment can be appended to the open run.
func (rw *renditionWriter) continuesRun(s *media.Segment) bool {
	runDuration := rw.cfg.runDuration()
	full := runDuration > 0 && rw.w.Duration() >= runDuration
	return rw.init == s.Init && !rw.hasGap && !full && rw.w.NextNumber() == s.Number
}

// flushIfDue writes the buffered parts if a write is due, and syncs the files if a sync is due.
func (rw *renditionWriter) flushIfDue(now time.Time, final bool) error {
	if rw.w == nil {
		return nil
	}
	buffered := rw.w.Buffered()
	isWriteDue := final || buffered >= batchBytes || now.Sub(rw.flushedAt) >= writeInterval
	if buffered > 0 && isWriteDue {
		bytesBefore, start := rw.w.Bytes(), time.Now()
		if err := rw.w.Flush(); err != nil {
			return err
		}
		rw.flushedAt = now
		rw.cfg.Metrics.observeWrite(rw.w.Bytes()-bytesBefore, time.Since(start))
	}
	if now.Sub(rw.syncedAt) >= syncInterval {
		rw.syncedAt = now
		start := time.Now()
		if err := rw.w.Sync(); err != nil {
			return err
		}
		rw.markSynced()
		rw.cfg.Metrics.observeSync(time.Since(start))
	}
	return nil
}

func (rw *renditionWriter) markSynced() { rw.synced, rw.unsynced = rw.synced+rw.unsynced, 0 }

// fail pauses recording after an error. Completed segments are kept, and the open segment is
// retried for as long as it is in memory.
func (rw *renditionWriter) fail(err error, now time.Time) {
	if rw.fault == nil {
		rw.cfg.Metrics.countFault()
	}
	err = explainNoSpace(err)
	rw.filesFailed = needsReopen(err)
	rw.fault, rw.retryAt, rw.partsWritten = fmt.Errorf("%s: %w", rw.id, err), now.Add(retryDelay), 0
	if rw.w != nil && rw.w.Rollback() != nil {
		rw.abandon()
	}
}

// explainNoSpace adds ErrNoRoom to the error of a full disk.
func explainNoSpace(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", ErrNoRoom, err)
	}
	return err
}

// abandon closes files that can no longer be written. Their contents remain readable.
func (rw *renditionWriter) abandon() { _ = rw.close() }

// close ends the run.
func (rw *renditionWriter) close() error {
	w := rw.w
	rw.w, rw.init = nil, nil
	err := w.Close()
	// Closing syncs the files, unless it fails or the disk has failed before.
	rw.latest.needsRecovery = rw.filesFailed
	if err != nil {
		rw.latest.needsRecovery = true
	}
	if !rw.latest.needsRecovery {
		rw.markSynced()
	}
	if w.Len() > 0 {
		rw.bytes += w.Bytes()
		rw.duration += w.Duration()
	}
	return err
}

// finish counts the media that is still unwritten as lost, and closes the run. If end is not nil,
// the segments from number *end onwards belong to another recording and are not counted.
func (rw *renditionWriter) finish(end *uint64) error {
	if rw.window != nil && rw.started {
		rw.loseUnwritten(end)
	}
	if rw.w == nil {
		return nil
	}
	return rw.close()
}

// progress returns the size and duration recorded so far.
func (rw *renditionWriter) progress() (bytes int64, duration time.Duration) {
	bytes, duration = rw.bytes, rw.duration
	if rw.w != nil {
		bytes += rw.w.Bytes()
		duration += rw.w.Duration()
	}
	return bytes, duration
}
