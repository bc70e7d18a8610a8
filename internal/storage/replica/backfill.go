package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"shoal/internal/storage/recording"
)

// backfillTimeout is the time limit for one call to Backfill. The next call resumes the transfer.
const backfillTimeout = time.Hour

// errNoLocalData means that the local recording has no segments yet, so the end of the missing
// range is unknown.
var errNoLocalData = errors.New("no local data for the recording yet")

// Backfill adds what this node has missed of a running recording: its start and its gaps, oldest
// first. joinedAt is the number of the segment at which this node joined. Backfill fetches from the
// given node, which is also recording the broadcast. It stores the segments as separate runs and
// does not change existing files. After a failure it can be called again, and resumes the transfer.
func (m *Manager) Backfill(ctx context.Context, session, node string, joinedAt uint64) error {
	release, ok := m.reserveBackfill(session)
	if !ok {
		return errNoLocalData // another Backfill is running
	}
	defer release()
	local, err := m.listings(session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", session, err)
	}
	firstRecorded, ok := firstSegmentFrom(local, joinedAt)
	if !ok {
		return errNoLocalData
	}
	conn, err := m.dial(ctx, node)
	if err != nil {
		return err
	}
	defer conn.close()
	remote, err := conn.listingsOf(request{Type: requestOutline, Session: session, Growing: true}, local)
	if err != nil {
		return err
	}
	merge := missedPieces(local, remote, firstRecorded)
	if merge.Empty() {
		return nil
	}
	if err := m.addPieces(ctx, conn, session, &merge); err != nil {
		return fmt.Errorf("fetch missing parts of recording %s: %w", session, err)
	}
	m.metrics.merged.Inc()
	m.log.Info("fetched missing parts of active recording from another node", "session", session, "bytes", merge.Bytes())
	return m.store.RemoveStaging(session)
}

// addPieces fetches a merge's pieces into a running recording.
func (m *Manager) addPieces(ctx context.Context, conn *peer, session string, merge *recording.MergePlan) error {
	if free, isDiskUsable := m.store.Free(); !isDiskUsable || free < merge.Bytes()+diskReserve {
		return errNoSpace
	}
	dir, err1 := m.store.Recording(session)
	staging, err2 := m.store.StagingDir(session)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	deadline := m.now().Add(backfillTimeout)
	for i := range merge.Pieces {
		if err := m.fetchPiece(ctx, conn, session, dir, staging, &merge.Pieces[i], deadline); err != nil {
			return err
		}
	}
	m.store.RemoveStagingIfEmpty(session)
	return nil
}

// reserveBackfill reserves a recording for one Backfill until release is called. It returns false
// if the recording is already reserved.
func (m *Manager) reserveBackfill(session string) (release func(), ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.backfills[session] {
		return nil, false
	}
	m.backfills[session] = true
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.backfills, session)
	}, true
}

// isGrowing reports whether a recorder or Backfill is writing to a recording.
func (m *Manager) isGrowing(session string) bool {
	m.mu.Lock()
	backfilling := m.backfills[session]
	m.mu.Unlock()
	return backfilling || m.store.IsGrowing(session)
}

// firstSegmentFrom returns the lowest local segment number that is not below minNumber. ok is false
// if there is no such segment.
func firstSegmentFrom(local []recording.Listing, minNumber uint64) (first uint64, ok bool) {
	first = math.MaxUint64
	for i := range local {
		l := &local[i]
		if n := l.Run.First + uint64(l.Len()); l.Len() > 0 && n > minNumber {
			first, ok = min(first, max(l.Run.First, minNumber)), true
		}
	}
	return first, ok
}

// missedPieces plans a merge that adds only the ranges of segments (pieces) that the local recorder
// will never write itself. Those are the pieces that end before firstRecorded, the first segment
// that this node has recorded since it joined, and the pieces after which a local run of the same
// rendition has already begun. The merge never truncates existing runs. It leaves the languages to
// BackfillLanguages.
func missedPieces(local, remote []recording.Listing, firstRecorded uint64) recording.MergePlan {
	pieces := slices.DeleteFunc(recording.PlanMerge(local, remote).Pieces, func(p recording.Piece) bool {
		end := p.Run.First + uint64(p.Len())
		isLaterRun := func(l recording.Listing) bool { return l.Run.Rendition == p.Run.Rendition && l.Run.First >= end }
		wasMissed := end <= firstRecorded || slices.ContainsFunc(local, isLaterRun)
		return !wasMissed || recording.IsLanguage(p.Run.Rendition)
	})
	slices.SortStableFunc(pieces, func(a, b recording.Piece) int { return cmp.Compare(a.Run.First, b.Run.First) })
	return recording.MergePlan{Pieces: pieces}
}
