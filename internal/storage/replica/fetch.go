package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
)

const (
	// fetchTimeSlice is how long a fetch may run before it yields to the next reconciliation pass,
	// so that a large recording does not delay small recordings and deletions. The fetch then
	// resumes where it stopped.
	fetchTimeSlice = 20 * time.Second
	// diskReserve is the disk space that must remain free after a fetch.
	diskReserve = 64 << 20
)

// errTimeSliceUsed means that a fetch has run for fetchTimeSlice, and will continue in the next
// pass.
var errTimeSliceUsed = errors.New("replication is incomplete")

// errNoSpace means that there is not enough disk space for a fetch.
var errNoSpace = errors.New("not enough disk space for a recording replica: delete videos or add a node")

// holderRuns lists the runs in another holder's replica of a recording. A holder is a node or the
// S3 bucket, and a run is a file of consecutive segments.
type holderRuns struct {
	node string
	runs []recording.Listing
}

// syncReplica compares the local replica with other replicas, fetches the missing segments and
// registers the local replica, that is, lists it in the replicated state. It queries the holders in
// planned.sourceNodes, best first. For actionSync, which completes existing local files, it also
// queries all other reachable media nodes, which may have unregistered replicas. It returns
// errTimeSliceUsed if fetchTimeSlice runs out first.
func (m *Manager) syncReplica(ctx context.Context, input *planInput, planned *step) error {
	if err := m.repairOnce(input.session); err != nil {
		return err
	}
	local, err := m.listings(input.session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", input.session, err)
	}
	holders, requiredCount := m.holdersToQuery(input, planned)
	// holderErrs collects the failed queries and fetches. They do not stop the work, because the
	// other holders may still supply segments.
	remotes, holderErrs := m.queryHolders(ctx, input.session, local, holders, requiredCount)
	// If the local files are unregistered, and enough other nodes already have all of their
	// segments, delete the files instead of completing them. The exception is a public server, which
	// needs every recording (mustHold).
	if copies := fullCopies(input, local, remotes); len(copies) >= input.targetCount && !input.mustHold() {
		err := m.removeSurplus(input.session, copies, nil) // there is nothing to unregister
		if err == nil {
			return nil
		}
		if !errors.Is(err, lifecycle.ErrNoCopy) {
			return err
		}
		// The local files have media that the copies lack after all, so keep and complete them.
	}
	deadline := m.now().Add(fetchTimeSlice)
	draining := input.node(m.self).Draining // a node that is leaving the cluster fetches nothing
	fetchedAny := false
	for i := range remotes {
		merge := recording.PlanMerge(local, remotes[i].runs)
		if merge.Empty() || draining {
			continue
		}
		// Players get fetched media at once, so package lifecycle must be told before the replay
		// grows.
		err := m.Lifecycle.BeforeExtend(ctx, input.session, merge.Preview(local))
		if err == nil {
			err = m.fetch(ctx, input.session, &remotes[i], &merge, deadline)
		}
		if errors.Is(err, errTimeSliceUsed) || ctx.Err() != nil {
			return err
		}
		holderErrs = errors.Join(holderErrs, err)
		fetchedAny = fetchedAny || err == nil
		// Even a failed fetch may have added some runs, so read the local replica again.
		if local, err = m.listings(input.session); err != nil {
			return fmt.Errorf("read recording %s: %w", input.session, err)
		}
	}
	if len(local) == 0 && holderErrs != nil {
		return holderErrs
	}
	if len(local) == 0 {
		return fmt.Errorf("no reachable node has recording %s", input.session)
	}
	if fetchedAny && holderErrs == nil {
		m.fetchReplayThumbnail(ctx, input.session)
	}
	return m.registerReplica(ctx, input, local, remotes, fetchedAny, holderErrs)
}

// holdersToQuery returns the holders that syncReplica queries. The first requiredCount of them must
// answer.
func (m *Manager) holdersToQuery(input *planInput, planned *step) (holders []string, requiredCount int) {
	holders = slices.Clone(planned.sourceNodes)
	for i := range input.nodes {
		n := &input.nodes[i]
		isReachableMediaPeer := n.alive && n.Media && n.ID != m.self
		if planned.action == actionSync && isReachableMediaPeer && !slices.Contains(holders, n.ID) {
			holders = append(holders, n.ID)
		}
	}
	// The registered holders, which come first in holders, must all answer. The exception is the
	// bucket, which is the last of them: it need not answer if the best node has a complete replica.
	requiredCount = len(planned.sourceNodes)
	hasNodeAndBucket := requiredCount > 1 && planned.sourceNodes[requiredCount-1] == ArchiveNodeID
	isCompleteOnBestNode := func(replica Replica) bool { return replica.Complete && replica.Node == planned.sourceNodes[0] }
	if hasNodeAndBucket && slices.ContainsFunc(input.replicas, isCompleteOnBestNode) {
		requiredCount--
	}
	return holders, requiredCount
}

// repairOnce repairs a recording that a previous process may have left half written. It does so
// again only if the recording's size has changed, as it does when a disk returns.
func (m *Manager) repairOnce(session string) error {
	size := m.store.Size(session)
	sizeAtRepair, wasRepaired := m.repaired[session]
	isUnchangedSinceRepair := wasRepaired && sizeAtRepair == size
	if isUnchangedSinceRepair || m.store.IsGrowing(session) {
		return nil
	}
	if _, err := m.Lifecycle.Repair(session); err != nil {
		return err
	}
	m.repaired[session] = size
	return nil
}

// queryHolders queries the holders for their runs. It skips holders that do not have the recording.
// It also skips holders that are still recording, because they register their replicas later. The
// first requiredCount holders have registered replicas. A failed query counts as an error only for
// one of those holders.
func (m *Manager) queryHolders(
	ctx context.Context,
	session string,
	local []recording.Listing,
	nodes []string,
	requiredCount int,
) (all []holderRuns, queryErr error) {
	for i, node := range nodes {
		remote, err := m.queryHolder(ctx, session, local, node)
		switch {
		case err == nil:
			all = append(all, holderRuns{node, remote})
		case i < requiredCount && !errors.Is(err, errNotFound) && !errors.Is(err, errGrowing):
			queryErr = errors.Join(queryErr, err)
		}
	}
	return all, queryErr
}

// queryHolder returns the indexes of one holder's runs. It reuses the local listings that match.
func (m *Manager) queryHolder(ctx context.Context, session string, local []recording.Listing, node string) ([]recording.Listing, error) {
	src, err := m.openHolderSource(ctx, node)
	if err != nil {
		return nil, err
	}
	defer src.close()
	runs, err := src.listings(session, local)
	if err != nil {
		return nil, err
	}
	// Leave out any segments that belong to the next session of the broadcast.
	return m.beforeRollover(session, m.withoutDeleted(session, runs))
}

// fullCopies returns the complete replicas on other nodes that contain all local segments. It
// returns none if the local replica is registered.
func fullCopies(input *planInput, local []recording.Listing, remotes []holderRuns) (copies [][]recording.Listing) {
	if len(local) == 0 || input.replicaOn(input.self) != nil {
		return nil
	}
	for i := range remotes {
		n, replica := input.node(remotes[i].node), input.replicaOn(remotes[i].node)
		if n == nil || !n.alive || !n.countsTowardTarget() || replica == nil || !replica.Complete {
			continue
		}
		if merge := recording.PlanMerge(remotes[i].runs, local); merge.Empty() {
			copies = append(copies, remotes[i].runs)
		}
	}
	return copies
}

// fetch copies the missing pieces from one holder.
func (m *Manager) fetch(ctx context.Context, session string, holder *holderRuns, merge *recording.MergePlan, deadline time.Time) error {
	free, isDiskUsable := m.store.Free()
	if !isDiskUsable || free < merge.Bytes()+diskReserve {
		return errNoSpace
	}
	dir, err := m.store.Recording(session)
	if err != nil {
		return err
	}
	staging, err := m.store.StagingDir(session)
	if err != nil {
		return err
	}
	src, err := m.openHolderSource(ctx, holder.node)
	if err != nil {
		return err
	}
	defer src.close()
	for i := range merge.Pieces {
		if err := m.fetchPiece(ctx, src, session, dir, staging, &merge.Pieces[i], deadline); err != nil {
			return err
		}
	}
	if err := merge.ApplyCuts(dir); err != nil {
		return err
	}
	m.metrics.merged.Inc()
	return errors.Join(m.store.MarkFinished(session), m.store.RemoveStaging(session))
}

// fetchPiece fetches one piece, resuming an earlier transfer if there is one.
func (m *Manager) fetchPiece(
	ctx context.Context,
	src source,
	session, dir, staging string,
	piece *recording.Piece,
	deadline time.Time,
) error {
	pw, err := recording.OpenPieceWriter(staging, piece)
	if err != nil {
		return err
	}
	for pw.Received() < piece.Bytes() && err == nil {
		if m.now().After(deadline) {
			err = errTimeSliceUsed
			break
		}
		offset, n := piece.SourceOffset(pw.Received())
		// Request about one second of data at a time, so that even a slow transfer notices the end
		// of fetchTimeSlice. cfg.Rate is in bytes per second, and maxBlock is the least to request.
		n = min(n, maxRead, max(maxBlock, m.cfg.Rate))
		err = src.media(session, piece.From, offset, n, func(b []byte) error {
			m.metrics.received.Add(float64(len(b)))
			if _, err := pw.Write(b); err != nil {
				return err
			}
			m.survey.noteTransfer(session, m.now(), nil) // no error: the transfer has not stalled
			return m.limiter.wait(ctx, len(b))
		})
	}
	if err != nil {
		return errors.Join(err, pw.Close())
	}
	// The disk may have filled up or gone away during the transfer.
	if _, isDiskUsable := m.store.Free(); !isDiskUsable {
		return errors.Join(errNoSpace, pw.Close())
	}
	if err := pw.Finish(dir); err != nil {
		return err
	}
	m.store.FillSampleCaches(ctx, session)
	return nil
}

// registerReplica registers the local replica if it is new or has changed, and corrects the catalog
// if the recording is longer than the duration stored there. holderErrs has the failures of the
// preceding queries and fetches, if any. They are returned after the replica has been registered.
func (m *Manager) registerReplica(
	ctx context.Context,
	input *planInput,
	local []recording.Listing,
	remotes []holderRuns,
	fetchedAny bool,
	holderErrs error,
) error {
	localReplica := input.replicaOn(m.self)
	// A replica that was complete stays complete even if a query failed.
	wasComplete := localReplica != nil && localReplica.Complete
	complete := holderErrs == nil || wasComplete
	mustRegister := fetchedAny
	for i := range remotes {
		if merge := recording.PlanMerge(local, remotes[i].runs); !merge.Empty() {
			complete = false
		}
		// A node looks for missing segments only in replicas that were registered after its own, or
		// are larger. If the other replica was registered later but lacks local segments, register the
		// local one again. The other node may have read it before it was repaired.
		other := input.replicaOn(remotes[i].node)
		if other != nil && localReplica != nil && other.Complete && other.At.After(localReplica.At) {
			// The arguments are swapped here, so the pieces are those that the other replica lacks.
			mustRegister = mustRegister || len(recording.PlanMerge(remotes[i].runs, local).Pieces) > 0
		}
	}
	summary := recording.SummaryOf(local)
	if localReplica == nil || mustRegister || localReplica.Complete != complete {
		register := putReplica{Session: input.session, Node: m.self, Bytes: summary.Bytes, Whole: complete}
		if _, err := m.proposer.Propose(ctx, register); err != nil {
			if errors.Is(err, ErrGone) { // the recording was deleted meanwhile, so delete its files
				err = errors.Join(err, m.purge(ctx, input.session))
			}
			return fmt.Errorf("register replica of recording %s: %w", input.session, err)
		}
	}
	if holderErrs != nil {
		return holderErrs
	}
	// A draining node fetches nothing, so it is no failure if its replica stays incomplete.
	if !complete && !input.node(m.self).Draining {
		return fmt.Errorf("recording %s is still incomplete", input.session)
	}
	m.rememberCompared(input)
	return m.correctDuration(ctx, input.session, summary)
}

// rememberCompared notes which versions of the other replicas were compared, so that the next pass
// skips them.
func (m *Manager) rememberCompared(input *planInput) {
	for _, replica := range input.replicas {
		if replica.Node == m.self {
			continue
		}
		if n := input.node(replica.Node); n != nil && n.alive {
			m.compared[replicaKey{input.session, replica.Node}] = replica.At
		}
	}
}

// correctDuration corrects the catalog if the local replica is longer than the duration stored there.
func (m *Manager) correctDuration(ctx context.Context, session string, summary recording.Summary) error {
	cataloged, err := m.catalog.Recording(ctx, session)
	if err != nil {
		return err
	}
	if cataloged.Duration >= summary.Duration {
		return nil
	}
	corrected, err := m.Lifecycle.CorrectRecording(ctx, session, summary)
	if err != nil {
		return fmt.Errorf("update duration of recording %s: %w", session, err)
	}
	if corrected {
		m.metrics.corrected.Inc()
		m.log.Info("recording extended with segments from other nodes", "session", session,
			"before_s", int(cataloged.Duration.Seconds()), "now_s", int(summary.Duration.Seconds()))
	}
	return nil
}

// removeLocal removes the local replica, after checking that each holder in planned.keep has all of
// its segments.
func (m *Manager) removeLocal(ctx context.Context, input *planInput, planned *step) error {
	local, err := m.listings(input.session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", input.session, err)
	}
	var copies [][]recording.Listing
	for _, node := range planned.keep {
		remote, err := m.queryHolder(ctx, input.session, local, node)
		if err != nil {
			return err
		}
		if merge := recording.PlanMerge(remote, local); !merge.Empty() {
			// That holder lacks local segments. Register the local replica again, so that the other
			// nodes compare it with theirs. It stays Whole, because only a complete replica is
			// ever chosen for removal.
			register := putReplica{Session: input.session, Node: m.self, Bytes: recording.SummaryOf(local).Bytes, Whole: true}
			_, err := m.proposer.Propose(ctx, register)
			return errors.Join(fmt.Errorf("node %s has an incomplete replica of recording %s", node, input.session), err)
		}
		copies = append(copies, remote)
	}
	return m.removeSurplus(input.session, copies, func() error {
		if _, err := m.proposer.Propose(ctx, dropReplica{Session: input.session, Node: m.self, Keep: planned.keep}); err != nil {
			return fmt.Errorf("unregister replica of recording %s: %w", input.session, err)
		}
		return nil
	})
}

// removeSurplus deletes the local files if each of the copies contains all of their media, and
// returns lifecycle.ErrNoCopy otherwise. It calls unregister, unless that is nil, before deleting.
func (m *Manager) removeSurplus(session string, copies [][]recording.Listing, unregister func() error) error {
	if err := m.Lifecycle.DeleteDuplicate(session, copies, unregister); err != nil {
		return err
	}
	m.log.Info("removing surplus recording replica", "session", session)
	m.metrics.removed.Inc()
	return nil
}

// canStore reports whether this node could store a recording of the given size now.
func (m *Manager) canStore(session string, size int64) bool {
	m.mu.Lock()
	failing := m.now().Before(m.retries[session].retryAt)
	m.mu.Unlock()
	free, isDiskUsable := m.store.Free()
	return isDiskUsable && free >= size+diskReserve && !failing
}
