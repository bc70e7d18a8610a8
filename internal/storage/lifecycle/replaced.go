package lifecycle

import (
	"cmp"
	"context"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// isReplaced reports whether a discarded session's media was copied into new recordings, which
// happens when a user moves the cut between two replays. The old files must not simply be deleted
// then: the node that made the new recordings may have crashed before it renamed them into place,
// or may never have received all segments.
func (m *Manager) isReplaced(ctx context.Context, session string) (bool, error) {
	replacements, err := m.opts.Catalog.Replacements(ctx, session)
	return len(replacements) > 0, err
}

// revisitReplaced makes Sweep examine the replaced recordings again. Sweep skips a recording whose
// size is unchanged (see settledSizes), and so would not notice a replacement.
func (m *Manager) revisitReplaced(ctx context.Context) error {
	sessions, err := m.opts.Catalog.ReplacedSessions(ctx)
	for _, session := range sessions {
		m.sweep.settled.forget(session)
	}
	return err
}

// completeSuccessors adds a replaced recording's media to the recordings that have replaced it.
func (m *Manager) completeSuccessors(ctx context.Context, session string) error {
	replaced, err := m.isReplaced(ctx, session)
	if err != nil {
		return err
	}
	if !replaced {
		return nil
	}
	if _, err := m.Repair(session); err != nil { // the node may have lost power while recording
		return err
	}
	runs, err := m.Listings(session)
	if err != nil {
		return err
	}
	return m.handOver(ctx, session, session, runs)
}

// handOver makes sure that the given runs of recording src are also in the recording of the session
// owner. If owner has been replaced, the runs go to its successors instead. If owner has simply been
// deleted, handOver does nothing. After an error, the caller must keep src.
func (m *Manager) handOver(ctx context.Context, src, owner string, runs []recording.Listing) error {
	if len(runs) == 0 {
		return nil
	}
	status, err := m.Status(ctx, owner)
	if err != nil {
		return err
	}
	if status.State == catalog.RecordingDiscarded {
		replacements, err := m.opts.Catalog.Replacements(ctx, owner)
		if err != nil {
			return err
		}
		for _, r := range replacements {
			if err := m.handOver(ctx, src, r.Successor, recording.Slice(runs, r.From, r.To)); err != nil {
				return err
			}
		}
		return nil
	}
	runs, err = m.withoutExcluded(ctx, owner, runs)
	if err != nil {
		return err
	}
	_, hasRoom := m.opts.Store.Free()
	isBeingRecorded := status.State == catalog.RecordingOpen || m.opts.Store.IsGrowing(owner)
	// Copy only if the disk has room and nothing is writing to owner's recording. Either way,
	// confirmCopy fails until that recording has the segments. It checks only the main rendition, so
	// on a full disk confirmLanguages checks the languages too.
	if hasRoom && !isBeingRecorded {
		err = m.copyRuns(ctx, src, owner, runs)
	}
	if !hasRoom {
		err = m.confirmLanguages(runs, owner)
	}
	return cmp.Or(err, m.confirmCopy(runs, owner))
}
