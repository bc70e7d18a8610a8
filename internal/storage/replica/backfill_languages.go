package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/internal/storage/recording"
)

// BackfillLanguages copies what the given node has added to the languages of a running recording.
// Only a stream's ingest node records them, so they would otherwise be lost with that node.
func (m *Manager) BackfillLanguages(ctx context.Context, session, node string) error {
	release, ok := m.reserveBackfill(session)
	if !ok {
		return errNoLocalData // another Backfill is running
	}
	defer release()
	local, err := m.listings(session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", session, err)
	}
	if len(local) == 0 {
		return errNoLocalData
	}
	conn, err := m.dial(ctx, node)
	if err != nil {
		return err
	}
	defer conn.close()
	outline, err := conn.outline(request{Type: requestOutline, Session: session, Growing: true})
	if err != nil {
		return err
	}
	var missing []runOutline
	var extendErr error // one run must not hold up the others
	for _, run := range outline {
		name, ok := recording.ParseName(run.Run)
		if !ok || !recording.IsLanguage(name.Rendition) {
			continue
		}
		i := slices.IndexFunc(local, func(l recording.Listing) bool { return l.Run.Name == run.Run })
		if i < 0 {
			missing = append(missing, run)
		} else if local[i].Len() < run.Segments {
			extendErr = errors.Join(extendErr, m.extendRun(ctx, conn, session, &local[i], run))
		}
	}
	return errors.Join(extendErr, m.addRuns(ctx, conn, session, missing, local))
}

// extendRun appends to a local run what the peer's copy of it has gained.
func (m *Manager) extendRun(ctx context.Context, conn *peer, session string, local *recording.Listing, remote runOutline) error {
	if free, isDiskUsable := m.store.Free(); !isDiskUsable || free < diskReserve {
		return errNoSpace
	}
	dir, err := m.store.Recording(session)
	if err != nil {
		return err
	}
	tailRequest := request{Type: requestIndex, Session: session, Run: remote.Run, Offset: local.IndexSize()}
	tail, err := conn.requestAll(tailRequest, recording.MaxListingSize)
	if err != nil {
		return err
	}
	longer, err := local.Continued(tail, remote.Segments, remote.Sum)
	if err != nil {
		return err
	}
	return local.Extend(dir, &longer, &donorSource{ctx: ctx, source: conn, limiter: m.limiter, session: session})
}

// addRuns copies some of the peer's runs, as far as they have been written.
func (m *Manager) addRuns(ctx context.Context, conn *peer, session string, runs []runOutline, local []recording.Listing) error {
	remote, err := conn.listingsFor(session, runs, local)
	if err != nil {
		return err
	}
	// The recording is still being written, so no run may be cut.
	merge := recording.MergePlan{Pieces: recording.PlanMerge(local, remote).Pieces}
	if merge.Empty() {
		return nil
	}
	return m.addPieces(ctx, conn, session, &merge)
}
