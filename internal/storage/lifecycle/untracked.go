package lifecycle

import (
	"context"
	"errors"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/recording"
)

// boundary holds what decides where an untracked recording ends. A rollover ends one session of a
// broadcast and starts the next. A recording is untracked if the catalog may have missed such a
// rollover, as after a restore from a backup. The boundary can change although the recording does
// not, because any node may find the next session at any time.
type boundary struct {
	end       uint64 // the first segment that belongs to the next session
	nextState catalog.RecordingState
	nextSize  int64
}

// watchBoundaries makes the sweep look again at the untracked recordings whose boundary has changed.
func (m *Manager) watchBoundaries(ctx context.Context) error {
	for session, before := range m.sweep.boundaries {
		next := broadcast.NextSession(session)
		status, err1 := m.Status(ctx, session)
		nextStatus, err2 := m.Status(ctx, next)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if !status.Untracked || m.opts.Store.Size(session) == 0 {
			delete(m.sweep.boundaries, session)
			continue
		}
		current := boundary{end: status.EndSegment, nextState: nextStatus.State, nextSize: m.opts.Store.Size(next)}
		if current != before {
			m.sweep.boundaries[session] = current
			m.sweep.settled.forget(session)
		}
	}
	return nil
}

// watchBoundary makes later calls of watchBoundaries check a session's boundary.
func (m *Manager) watchBoundary(session string) {
	if _, ok := m.sweep.boundaries[session]; !ok {
		// The zero value is a placeholder, which the next watchBoundaries replaces.
		m.sweep.boundaries[session] = boundary{}
		m.Rescan()
	}
}

// recoverRollover ends an untracked recording where the next session starts, if they overlap, and
// updates status. They overlap if a restore has forgotten a rollover that some node did not finish.
func (m *Manager) recoverRollover(ctx context.Context, session string, status *catalog.RecordingStatus) error {
	m.watchBoundary(session)
	next := broadcast.NextSession(session)
	nextRuns, err := m.Listings(next)
	if err != nil {
		return err
	}
	if len(nextRuns) == 0 {
		return nil
	}
	runs, err := m.Listings(session)
	if err != nil {
		return err
	}
	end := status.EndSegment
	for _, l := range mainRuns(nextRuns) {
		end = min(end, l.Run.First)
	}
	own := recording.SummaryOf(recording.Slice(runs, 0, end))
	// Change nothing if the new end would leave the recording empty, or would cut nothing off.
	if own.Duration == 0 || len(recording.Slice(runs, end, status.EndSegment)) == 0 {
		return nil
	}
	if err := m.opts.Catalog.RecoverRollover(ctx, CatalogEntry(session, own), next, end); err != nil {
		return err
	}
	*status, err = m.Status(ctx, session)
	return err
}
