package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// This file deletes local recordings without losing media that is still wanted. Its terms:
//
//   - A recording is "discarded" if its deletion is recorded in the replicated state.
//   - At a "rollover", a broadcast continues in a new session. The parameter end is the number of
//     the first segment that belongs to that next session.
//   - A recording's "tail" is its segments from end on. A node has a tail if it missed the
//     rollover.
//   - A "run" is a series of consecutive segments of one rendition.

// Reasons for keeping media.
var (
	// ErrInUse means that a video uses the recording.
	ErrInUse = errors.New("recording belongs to a video")
	// ErrInProgress means that the recording is still being written.
	ErrInProgress = errors.New("recording is in progress")
	// ErrNoCopy means that some of the media is not known to exist anywhere else.
	ErrNoCopy = errors.New("recording has media that its copy lacks")
)

// Purge deletes a recording's local files if its deletion is recorded, and reports whether it did.
// A recording that is still being written, or may have media of another session, is left for Sweep.
func (m *Manager) Purge(ctx context.Context, session string) (bool, error) {
	status, err := m.Status(ctx, session)
	if err != nil {
		return false, err
	}
	if status.State != catalog.RecordingDiscarded {
		return false, nil
	}
	// Sweep skips "settled" recordings whose size is unchanged. Make it examine this one again, in
	// case the files remain.
	m.sweep.settled.forget(session)
	m.Rescan()
	if m.opts.Store.IsGrowing(session) || m.hasViewers(session) || m.mayHaveCorruptTail(session, status.EndSegment) {
		return false, nil
	}
	// Three more cases are left for Sweep: the media has to move to recordings that replace this
	// one (replaced), its deletion may have been unintended (unexplained), or it has a tail. Sweep
	// also takes over if one of the last two checks fails, so their errors are not returned.
	replaced, err := m.isReplaced(ctx, session)
	if err != nil {
		return false, err
	}
	if replaced {
		return false, nil
	}
	unexplained, err := m.isUnexplained(ctx, session)
	if err != nil {
		return false, nil
	}
	if unexplained {
		return false, nil
	}
	runs, err := m.runsWithTail(ctx, session, status.EndSegment)
	if err != nil {
		return false, nil
	}
	if len(runs) > 0 {
		return false, nil
	}
	err = m.opts.Store.EraseRecording(session)
	return err == nil, err
}

// hasViewers reports whether a recording that is only for rewind is still being watched.
func (m *Manager) hasViewers(session string) bool {
	if m.opts.Rewinding == nil || !m.opts.Rewinding(session) {
		return false
	}
	runs, _ := m.Listings(session) // an unreadable recording is of no use to them
	return isRewindOnly(runs)
}

// runsWithTail returns all runs of a discarded recording if it has a tail, and otherwise nil. The
// tail is the segments, numbered end or later, that belong to a later session that is not
// discarded. After an error the caller must keep the recording, which may have the only copy of
// that session's start.
func (m *Manager) runsWithTail(ctx context.Context, session string, end uint64) ([]recording.Listing, error) {
	next, start, err := m.nextKept(ctx, session, end)
	// No later session is kept, or nextKept has failed, in which case err is set.
	if next == "" {
		return nil, err
	}
	runs, err := m.Listings(session)
	if len(recording.Slice(runs, start, catalog.NoEndSegment)) == 0 {
		return nil, err
	}
	return runs, err
}

// nextKept returns the first later session of a broadcast whose media is kept, and its first segment.
// It returns "" if there is none.
func (m *Manager) nextKept(ctx context.Context, session string, end uint64) (next string, start uint64, err error) {
	// Follow the chain of rollovers. The last session of a broadcast has no end segment.
	for next = session; end != catalog.NoEndSegment; {
		next = broadcast.NextSession(next)
		status, err := m.Status(ctx, next)
		if err != nil {
			return "", 0, err
		}
		replaced, err := m.isReplaced(ctx, next)
		if err != nil {
			return "", 0, err
		}
		if status.State != catalog.RecordingDiscarded || replaced {
			return next, end, nil
		}
		end = status.EndSegment
	}
	return "", 0, nil
}

// mayHaveCorruptTail reports whether a recording that rolled over has a corrupt index, which could
// hide the start of the next session.
func (m *Manager) mayHaveCorruptTail(session string, end uint64) bool {
	if end == catalog.NoEndSegment {
		return false
	}
	rec, err := m.opts.Store.Open(session)
	if err != nil {
		return false // runsWithTail reports read errors
	}
	_, damaged, _ := rec.Listings()
	return damaged > 0
}

// eraseDiscarded deletes a discarded recording, but keeps what belongs to later sessions or to the
// recordings that have replaced it.
func (m *Manager) eraseDiscarded(ctx context.Context, session string, end uint64) error {
	if err := m.completeSuccessors(ctx, session); err != nil {
		return err
	}
	runs, err := m.runsWithTail(ctx, session, end)
	if err != nil {
		return err
	}
	if err := m.moveTail(ctx, session, runs, end); err != nil {
		return err
	}
	next, _, err := m.nextKept(ctx, session, end)
	if err != nil {
		return err
	}
	// The unreadable files may hold the start of session next, so keep them instead of erasing them.
	if next != "" && m.mayHaveCorruptTail(session, end) {
		_, err := m.opts.Store.SetAside(session, next)
		return err
	}
	return m.opts.Store.EraseRecording(session)
}

// DiscardAttempt deletes the output of an attempt to process an upload. It returns ErrInUse for the
// media of a video or a broadcast.
func (m *Manager) DiscardAttempt(ctx context.Context, session string) error {
	status, err := m.Status(ctx, session)
	switch {
	case err != nil:
		return err
	case status.State == catalog.RecordingSaved, status.State == catalog.RecordingOpen, status.State == catalog.RecordingAwaited:
		return ErrInUse
	}
	return m.opts.Store.EraseRecording(session)
}

// DeleteDuplicate deletes a recording's local files if each of the copies, of which there must be at
// least one, contains all of its media. It returns ErrNoCopy otherwise. Before deleting, it calls
// commit, if that is not nil, and stops if commit fails.
func (m *Manager) DeleteDuplicate(session string, copies [][]recording.Listing, commit func() error) error {
	if m.opts.Store.IsGrowing(session) {
		return ErrInProgress
	}
	dir, err := m.opts.Store.Recording(session)
	if err != nil {
		return err
	}
	contained := false
	for _, other := range copies {
		contained, err = recording.ContainedIn(dir, other)
		if !contained {
			break
		}
	}
	if !contained {
		return fmt.Errorf("delete duplicate of recording %s: %w", session, cmp.Or(err, ErrNoCopy))
	}
	if commit != nil {
		if err := commit(); err != nil {
			return err
		}
	}
	return m.opts.Store.EraseRecording(session)
}

// isRewindOnly reports whether a recording was made for a broadcast that saves no replay. Only the
// last run of the main rendition is examined, because the first seconds after a rollover still have
// the previous session's setting.
func isRewindOnly(runs []recording.Listing) bool {
	main := mainRuns(runs)
	return len(main) > 0 && main[len(main)-1].Run.RewindOnly
}

func mainRuns(runs []recording.Listing) []recording.Listing {
	return slices.DeleteFunc(slices.Clone(runs), func(l recording.Listing) bool { return l.Run.Rendition != media.Main })
}
