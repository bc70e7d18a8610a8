package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/internal/storage/recording"
)

// BackfillLanguages copies what the given node has added to the languages of a running recording.
// Only a stream's ingest node records them, and a standby has no more than their end in memory.
func (m *Manager) BackfillLanguages(ctx context.Context, session, node string) error {
	release, ok := m.reserveBackfill(session)
	if !ok {
		return errNoLocalData // another Backfill is running
	}
	defer release()
	conn, err := m.dial(ctx, node)
	if err != nil {
		return err
	}
	defer conn.close()
	outline, err := conn.outline(request{Type: requestOutline, Session: session, Growing: true, Languages: true})
	if err != nil {
		return err
	}
	outline = slices.DeleteFunc(outline, func(run runOutline) bool { return !isLanguageRun(run.Run) })
	if len(outline) == 0 {
		return nil
	}
	local, err := m.listings(session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", session, err)
	}
	if len(local) == 0 {
		return errNoLocalData
	}
	var missing []runOutline
	var extendErr error // one run must not hold up the others
	for _, run := range outline {
		i := slices.IndexFunc(local, func(l recording.Listing) bool { return l.Run.Name == run.Run })
		if i < 0 {
			missing = append(missing, run)
			continue
		}
		err := m.extendRun(ctx, conn, session, &local[i], run)
		// ErrCorrupt is about the peer's media, which another transfer would not mend.
		if errors.Is(err, recording.ErrDamaged) && !errors.Is(err, recording.ErrCorrupt) {
			// The copies differ, because a repair after a crash guesses. Replace the shorter local one.
			local, missing = slices.Delete(local, i, i+1), append(missing, run)
			continue
		}
		extendErr = errors.Join(extendErr, err)
	}
	return errors.Join(extendErr, m.addRuns(ctx, conn, session, missing, local))
}

func isLanguageRun(run string) bool {
	name, ok := recording.ParseName(run)
	return ok && recording.IsLanguage(name.Rendition)
}

// extendRun appends to a local run what the peer's copy of it has gained.
func (m *Manager) extendRun(ctx context.Context, conn *peer, session string, local *recording.Listing, remote runOutline) error {
	if local.Len() >= remote.Segments {
		return nil
	}
	if free, isDiskUsable := m.store.Free(); !isDiskUsable || free < diskReserve {
		return errNoSpace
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
	extension, err := local.FetchExtension(&longer, &donorSource{ctx: ctx, source: conn, limiter: m.limiter, session: session})
	if err != nil {
		return err
	}
	return m.Lifecycle.ExtendLanguage(session, extension)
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
