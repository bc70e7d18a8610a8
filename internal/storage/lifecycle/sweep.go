package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/storage/recording"
)

// scanInterval is how often an unchanged store is listed, to find files that were copied into it.
const scanInterval = time.Minute

// errLater means that a recording's fate is still open, so that the next sweep must look at it again.
var errLater = errors.New("recording is not settled yet")

// sweepState lets a sweep skip the work of earlier ones. A recording is "settled" if a sweep has
// found that it needs nothing more. It is then skipped until its size changes or it is forgotten.
type sweepState struct {
	settled settledSizes
	rescan  atomic.Bool

	usage     int64 // Store.Usage at the last scan
	scannedAt time.Time
	pending   map[string]error // why each unsettled session is waiting
	repaired  map[string]int64 // the size of each unsettled session after its repair

	boundaries  map[string]boundary // where each recording with an uncertain end was last seen to end
	provisional []string            // sessions that were settled while Recovery.Provisional was true

	unexplainedSince map[string]time.Time // when each possibly unintended deletion was first seen
}

// Rescan makes the next Sweep list the store even if its size is unchanged.
func (m *Manager) Rescan() { m.sweep.rescan.Store(true) }

// Sweep brings the local recordings in line with the catalog. It deletes the discarded recordings,
// creates a video for each recording that has none, and updates a video whose recording has gained
// media. If there is nothing to do, it writes nothing and reads little. If a single recording
// fails, Sweep logs the error and retries that recording next time.
func (m *Manager) Sweep(ctx context.Context) error {
	s, usage := &m.sweep, m.opts.Store.Usage()
	isProvisional := m.revisitProvisional()
	mustRescan := s.rescan.Swap(false)
	isUnchanged := usage == s.usage && len(s.pending) == 0
	if !mustRescan && isUnchanged && time.Since(s.scannedAt) < scanInterval {
		return nil
	}
	if m.opts.Store.Err() != nil {
		m.Rescan() // the disk may return with the same size
	}
	sessions, err := m.opts.Store.Sessions()
	// watchBoundaries and revisitReplaced unsettle the recordings whose end has moved, or that an edit
	// has replaced. Both run even if listing has failed, and the first of the three errors is returned.
	if err := cmp.Or(err, m.watchBoundaries(ctx), m.revisitReplaced(ctx)); err != nil {
		return err
	}
	m.purgeDamaged(ctx)
	// A recording that disappears with its disk is checked again when it returns.
	s.settled.keepOnly(sessions)
	p := &pass{Manager: m, sessions: sessions, repaired: map[string]int64{}}
	p.ready = sync.OnceValue(func() error { return m.checkReady(ctx) })
	pending, err := p.settleChanged(ctx, isProvisional)
	if err != nil {
		return err
	}
	s.usage, s.scannedAt, s.pending, s.repaired = usage, time.Now(), pending, p.repaired
	return nil
}

// settleChanged settles the recordings that are new or have changed, and returns why each of those
// that remain unsettled is waiting. It fails only if ctx ends. wasProvisional says whether the
// catalog was provisional when the sweep began.
func (p *pass) settleChanged(ctx context.Context, wasProvisional bool) (map[string]error, error) {
	s := &p.sweep
	pending := map[string]error{}
	for _, session := range p.sessions {
		// update marks the session as settled in advance. That is undone below if settle fails.
		isNewOrChanged := s.settled.update(session, p.opts.Store.Size(session))
		if !isNewOrChanged {
			continue
		}
		err := p.settle(ctx, session)
		if err == nil {
			if wasProvisional || p.isProvisional() {
				s.provisional = append(s.provisional, session)
			}
			continue
		}
		s.settled.forget(session)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		pending[session] = err
		isNewFailure := isFailure(err) && !isFailure(s.pending[session])
		if isNewFailure {
			p.opts.Log.Warn("failed to check recording; keeping its files and retrying", "session", session, "error", err)
		}
	}
	return pending, nil
}

func (m *Manager) isProvisional() bool {
	return m.Recovery != nil && m.Recovery.Provisional != nil && m.Recovery.Provisional()
}

// revisitProvisional reports whether the catalog is provisional: it shows videos that a conflict
// may yet take away. Once it no longer is, the sweep looks again at the recordings that were
// settled meanwhile, because they may have lost their videos.
func (m *Manager) revisitProvisional() bool {
	if m.isProvisional() {
		return true
	}
	for _, session := range m.sweep.provisional {
		m.sweep.settled.forget(session)
		m.Rescan()
	}
	m.sweep.provisional = nil
	return false
}

// isFailure reports whether err is more than a reason to wait.
func isFailure(err error) bool {
	reasonsToWait := []error{errLater, ErrInProgress, ErrNoCopy, state.ErrNotYet}
	matches := func(reason error) bool { return errors.Is(err, reason) }
	return err != nil && !state.IsTemporary(err) && !slices.ContainsFunc(reasonsToWait, matches)
}

// pass holds what the recordings of one sweep share.
type pass struct {
	*Manager
	sessions []string          // sorted
	ready    func() error      // calls checkReady once; nil means that the catalog may gain videos
	repaired map[string]int64  // becomes sweepState.repaired after the sweep
	previous map[string]string // the session from which each one rolled over; nil until needed
}

// settle does what a recording's status requires: it deletes a discarded recording, updates the
// video of a saved one, and otherwise tries to recover the recording as a video. It returns
// errLater while the recording is in use: uncommitted, being written, watched by rewinding viewers,
// or being processed as an upload on this node.
func (p *pass) settle(ctx context.Context, session string) error {
	if p.Recovery != nil && p.Recovery.Uncommitted(session) {
		return errLater
	}
	status, err := p.Status(ctx, session)
	switch {
	case err != nil:
		return err
	case p.opts.Store.IsGrowing(session), status.State == catalog.RecordingOpen, p.hasViewers(session),
		status.State == catalog.RecordingUploading && status.UploadNode == p.opts.Self:
		return errLater
	case status.State == catalog.RecordingDiscarded:
		return p.settleDiscarded(ctx, session, status.EndSegment)
	case status.State == catalog.RecordingSaved:
		// Untracked means that the session may have rolled over without the catalog knowing.
		if status.Untracked {
			if err := p.recoverRollover(ctx, session, &status); err != nil {
				return err
			}
		}
		return p.completeVideo(ctx, session, &status)
	}
	return p.settleUnclaimed(ctx, session, &status)
}

// settleUnclaimed handles a recording that no video uses and nobody has deleted, and that may
// therefore have to be recovered.
func (p *pass) settleUnclaimed(ctx context.Context, session string, status *catalog.RecordingStatus) error {
	if err := p.ready(); err != nil {
		return err
	}
	previous, err := p.predecessor(ctx, session)
	if err != nil {
		return err
	}
	if previous != "" && status.State == catalog.RecordingUnknown {
		if err := p.undoRollover(ctx, previous, session); err != nil {
			return err
		}
	}
	// Repair the recording and create a video from it, unless it is empty, or the catalog does not
	// know it and it was recorded only for rewinding.
	runs, err := p.repairAndList(session)
	switch {
	case err != nil:
		return err
	case len(runs) == 0:
		p.removeIfEmpty(session)
		return p.opts.Store.Err() // the media may be on a missing disk
	case status.State == catalog.RecordingUnknown && isRewindOnly(runs):
		return p.opts.Store.EraseRecording(session)
	}
	p.watchBoundary(session) // its end may move if a node finds the next session
	return p.createVideo(ctx, session, runs)
}

// repairAndList returns the runs of a recording that may have been cut off. It returns errLater if
// the files have changed since the store measured them, because someone may still be copying them.
func (p *pass) repairAndList(session string) ([]recording.Listing, error) {
	store := p.opts.Store
	size := store.Size(session)
	if store.IsGrowing(session) {
		return nil, ErrInProgress
	}
	// MarkFinished measures the files again.
	if err := store.MarkFinished(session); err != nil {
		return nil, err
	}
	if store.Size(session) != size {
		return nil, errLater
	}
	// Repair the files, unless the previous sweep has done so and their size is unchanged since.
	if repairedSize, ok := p.sweep.repaired[session]; !ok || repairedSize != size {
		_, err := p.Repair(session)
		if err := errors.Join(err, store.MarkFinished(session)); err != nil {
			return nil, err
		}
	}
	p.repaired[session] = store.Size(session)
	return p.Listings(session)
}

// completeVideo updates a video whose local recording has media that the catalog has not counted.
// It also moves any segments that were recorded past the session's end into the following sessions.
func (p *pass) completeVideo(ctx context.Context, session string, status *catalog.RecordingStatus) error {
	size := p.opts.Store.Size(session)
	if size == status.Recording.Bytes {
		return nil
	}
	// Replicas often differ in size, so repair only if the files also disagree with their indexes.
	runs, err := p.Listings(session)
	if err == nil && recording.SummaryOf(runs).Bytes != size {
		runs, err = p.repairAndList(session)
	}
	if err != nil {
		return err
	}
	// own describes only the segments before the session's end, which are the ones that the video
	// shows.
	if own := recording.SummaryOf(recording.Slice(runs, 0, status.EndSegment)); own.Duration > status.Recording.Duration {
		if err := p.opts.OnExtended(ctx, session); err != nil {
			return err
		}
		if _, err := p.CorrectRecording(ctx, session, own); err != nil {
			return err
		}
		p.opts.Log.Info("replay extended with recovered media",
			"session", session, "before", status.Recording.Duration, "now", own.Duration)
	}
	return errors.Join(p.moveTail(ctx, session, runs, status.EndSegment), p.opts.Store.MarkFinished(session))
}

// CorrectRecording updates a video's catalog entry after its recording may have grown.
func (m *Manager) CorrectRecording(ctx context.Context, session string, s recording.Summary) (changed bool, err error) {
	if err := m.BeforeExtend(ctx, session, s); err != nil {
		return false, err
	}
	return m.opts.Catalog.CorrectRecording(ctx, CatalogEntry(session, s))
}

// predecessor returns the session from which the given one rolled over, or "" if the catalog cannot
// vouch for one.
func (p *pass) predecessor(ctx context.Context, session string) (string, error) {
	if p.previous == nil {
		found := map[string]string{}
		err := p.opts.Catalog.EachTrackedSession(ctx, func(previous string) {
			if i, ok := slices.BinarySearch(p.sessions, broadcast.NextSession(previous)); ok {
				found[p.sessions[i]] = previous
			}
		})
		if err != nil {
			return "", err
		}
		p.previous = found
	}
	return p.previous[session], nil
}

// undoRollover merges the media of session next back into its predecessor, if the predecessor has
// ended without committing the rollover. It returns errLater after the merge, or if it must wait.
// It returns nil only if the predecessor was deleted. Then next must become a video of its own,
// because the user who deleted that replay has not seen this media.
func (p *pass) undoRollover(ctx context.Context, previous, next string) error {
	// Read the status of previous before that of next. If the rollover is committed between the two
	// reads, next is then already known, so previous is not mistaken for the broadcast's last
	// session.
	previousStatus, err1 := p.Status(ctx, previous)
	nextStatus, err2 := p.Status(ctx, next)
	switch err := errors.Join(err1, err2); {
	case err != nil:
		return err
	case previousStatus.State == catalog.RecordingOpen, nextStatus.State != catalog.RecordingUnknown:
		return errLater
	}
	replaced, err := p.isReplaced(ctx, previous)
	if err != nil {
		return err
	}
	if previousStatus.State == catalog.RecordingDiscarded && !replaced {
		return nil
	}
	return cmp.Or(p.Merge(ctx, next, previous), errLater) // the next sweep updates the video
}
