package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/recording"
)

var errNoSpace = errors.New("not enough disk space to merge recordings")

// Merge moves the media of session src into the recording of session dst. This is needed when part
// of a broadcast was recorded under a separate session ID, because it ran without quorum or
// followed a rollover that was never committed. If src was recorded only for rewinding, Merge
// deletes it instead. After an error, neither recording has lost any segments.
func (m *Manager) Merge(ctx context.Context, src, dst string) error {
	if src == dst {
		return fmt.Errorf("cannot append recording %s to itself", src)
	}
	if m.opts.Store.IsGrowing(src) || m.opts.Store.IsGrowing(dst) {
		return fmt.Errorf("append recording %s to %s: %w", src, dst, ErrInProgress)
	}
	// Callers retry often, so check this before anything is written.
	if err := m.checkSpace(m.opts.Store.Size(src)); err != nil {
		return err
	}
	if _, err := m.Repair(src); err != nil {
		return err
	}
	runs, err := m.Listings(src)
	switch {
	case err != nil:
		return err
	case len(runs) == 0:
		m.removeIfEmpty(src)
		return m.opts.Store.Err() // the media may be on the missing disk
	case isRewindOnly(runs):
		// The media was recorded only for rewinding, and must not become part of a replay.
		return m.opts.Store.EraseRecording(src)
	}
	if err := m.copyRuns(ctx, src, dst, runs); err != nil {
		return fmt.Errorf("append recording %s to %s: %w", src, dst, err)
	}
	merged, err := m.Listings(dst)
	if err != nil {
		return err
	}
	err = m.DeleteDuplicate(src, [][]recording.Listing{merged}, nil)
	hasUnreadableRest := errors.Is(err, ErrNoCopy) && m.opts.Store.Err() == nil
	if !hasUnreadableRest {
		return err
	}
	// The disk works and everything readable was copied, but src still has media that dst lacks. Set
	// its files aside, so that they are kept but not merged again.
	kept, err := m.opts.Store.SetAside(src, dst)
	if err == nil {
		m.opts.Log.Warn("part of a recording is unreadable and is missing from its replay", "kept", kept)
	}
	return err
}

// purgeDamaged deletes the unreadable files that Store.SetAside has kept, once the recording that
// they belong to is discarded.
func (m *Manager) purgeDamaged(ctx context.Context) {
	for _, session := range m.opts.Store.DamagedSessions() {
		status, err := m.Status(ctx, session)
		if err == nil && status.State == catalog.RecordingDiscarded {
			err = m.opts.Store.EraseDamaged(session)
		}
		if isFailure(err) {
			m.opts.Log.Warn("failed to delete the damaged part of a recording; retrying", "session", session, "error", err)
		}
	}
}

// checkSpace fails if a positive number of bytes does not fit on the disk, or the free space is
// unknown. If the disk itself has an error, it returns that error instead of errNoSpace.
func (m *Manager) checkSpace(bytes int64) error {
	if free, ok := m.opts.Store.Free(); bytes > 0 && (!ok || free < bytes) {
		return cmp.Or(m.opts.Store.Err(), errNoSpace)
	}
	return nil
}

// BeforeExtend calls Fallbacks.MusicRecovered if a replay is about to grow and has media from
// the fallback, which plays while the source is disconnected and which Fallbacks calls "music". It
// must succeed before media is added to a recording, because players get that media at once. The
// summary describes the recording as it will be afterwards.
func (m *Manager) BeforeExtend(ctx context.Context, session string, s recording.Summary) error {
	if !s.HasFallback || m.opts.Fallbacks == nil {
		return nil
	}
	status, err := m.Status(ctx, session)
	if err != nil {
		return err
	}
	if status.State != catalog.RecordingSaved || s.Duration <= status.Recording.Duration {
		return nil
	}
	return m.opts.Fallbacks.MusicRecovered(ctx, session)
}

// copyRuns adds the segments that dst lacks from the given runs of src. A run is a series of
// consecutive segments of one rendition.
func (m *Manager) copyRuns(ctx context.Context, src, dst string, runs []recording.Listing) error {
	if _, err := m.Repair(dst); err != nil {
		return err
	}
	defer m.lockFiles(dst)()
	existing, err := m.Listings(dst)
	if err != nil {
		return err
	}
	plan := recording.PlanMerge(existing, runs)
	if plan.Empty() {
		return nil
	}
	if err := m.checkSpace(plan.Bytes()); err != nil {
		return err
	}
	if err := m.BeforeExtend(ctx, dst, plan.Preview(existing)); err != nil {
		return err
	}
	srcDir, err1 := m.opts.Store.Recording(src)
	dstDir, err2 := m.opts.Store.Recording(dst)
	staging, err3 := m.opts.Store.StagingDir(dst)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if err := plan.Apply(ctx, srcDir, dstDir, staging); err != nil {
		return err
	}
	m.opts.Store.FillSampleCaches(ctx, dst)
	return errors.Join(m.opts.Store.MarkFinished(dst), m.opts.Store.RemoveStaging(dst))
}

// CutAtRollover removes the segments numbered end and later from a finished recording, once the next
// session's recording has them on disk. It returns ErrNoCopy while that is not the case.
func (m *Manager) CutAtRollover(session string, end uint64) error {
	runs, err := m.Listings(session)
	if err == nil {
		err = m.confirmCopy(recording.Slice(runs, end, catalog.NoEndSegment), broadcast.NextSession(session))
	}
	if err != nil {
		return err
	}
	return m.truncate(session, end)
}

// confirmCopy checks that a session's recording, which may be growing, has the given segments, and
// syncs them. It checks only the main rendition, because others may lag and players can do without them.
func (m *Manager) confirmCopy(segments []recording.Listing, session string) error {
	segments = mainRuns(segments)
	if len(segments) == 0 {
		return nil
	}
	runs, err1 := m.Listings(session)
	dir, err2 := m.opts.Store.Recording(session)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	missing := recording.PlanMerge(runs, segments).Pieces
	if len(missing) > 0 {
		return ErrNoCopy
	}
	return recording.Sync(dir, runs)
}

func (m *Manager) truncate(session string, end uint64) error {
	dir, err := m.opts.Store.Recording(session)
	if err != nil {
		return err
	}
	defer m.lockFiles(session)()
	_, err = recording.Truncate(dir, end)
	return err
}

// moveTail moves the segments that a node recorded past a rollover into the sessions that follow,
// except discarded ones. A node has such segments if it stopped or lost contact before the rollover.
// At a rollover, the broadcast continues in a new session, whose first segment is numbered end.
func (m *Manager) moveTail(ctx context.Context, session string, runs []recording.Listing, end uint64) error {
	from, next := end, session
	for len(recording.Slice(runs, from, catalog.NoEndSegment)) > 0 {
		next = broadcast.NextSession(next)
		status, err := m.Status(ctx, next)
		if err != nil {
			return err
		}
		part := recording.Slice(runs, from, status.EndSegment)
		// Copy this part into next's recording, or into those that have replaced it.
		if err := m.handOver(ctx, session, next, part); err != nil {
			return err
		}
		from = status.EndSegment
	}
	if next == session {
		return nil // the loop did not run, so there is no tail to cut off
	}
	return m.truncate(session, end)
}

// withoutExcluded drops the runs that show the stream's fallback, if the session's owner has
// chosen to keep the fallback out of the replay. Nothing is lost, because the fallback only
// repeats videos that are stored anyway.
func (m *Manager) withoutExcluded(ctx context.Context, session string, runs []recording.Listing) ([]recording.Listing, error) {
	if m.opts.Fallbacks == nil {
		return runs, nil
	}
	excludes, err := m.opts.Fallbacks.ExcludesMusic(ctx, session)
	return slices.DeleteFunc(runs, func(l recording.Listing) bool { return excludes && l.Run.Feed == recording.FeedFallback }), err
}

// removeIfEmpty removes a recording's directory if the file system confirms that it has no media.
func (m *Manager) removeIfEmpty(session string) {
	if dir, err := m.opts.Store.Recording(session); err == nil {
		recording.RemoveCaches(dir)
		_ = os.Remove(dir) // fails if any other file is left
	}
}
