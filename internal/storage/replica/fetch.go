package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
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

// holderRuns lists the runs in another holder's replica of a recording.
type holderRuns struct {
	node string
	runs []recording.Listing
}

// syncReplica compares the local replica with other replicas, fetches the missing segments and
// registers the local replica. It queries the holders in step.sourceNodes, best first. For
// actionSync, it also queries all other reachable media nodes, which may have unregistered
// replicas. It returns errTimeSliceUsed if fetchTimeSlice runs out first.
func (c *Manager) syncReplica(ctx context.Context, input *planInput, s *step) error {
	if err := c.repairOnce(input.session); err != nil {
		return err
	}
	local, err := c.listings(input.session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", input.session, err)
	}
	from := slices.Clone(s.from)
	for i := range input.nodes {
		if n := &input.nodes[i]; s.action == actionSync && n.alive && n.Media && n.ID != c.self && !slices.Contains(from, n.ID) {
			from = append(from, n.ID)
		}
	}
	requiredCount := len(s.from)
	if requiredCount > 1 && s.from[requiredCount-1] == Archive && slices.ContainsFunc(input.replicas, func(o Replica) bool { return o.Complete && o.Node == s.from[0] }) {
		requiredCount-- // a response from the bucket is optional if a node has a complete replica
	}
	remotes, failed := c.queryHolders(ctx, input.session, local, from, requiredCount)
	if c.isRedundant(input, local, remotes) {
		c.log.Info("removing surplus recording replica", "session", input.session)
		c.metrics.removed.Inc()
		return c.store.Remove(input.session)
	}
	until := c.now().Add(fetchTimeSlice)
	draining := input.node(c.self).Draining
	changed := false
	for i := range remotes {
		m := recording.PlanMerge(local, remotes[i].runs)
		if m.Empty() || draining {
			continue
		}
		err := c.fetch(ctx, input.session, &remotes[i], &m, until)
		if errors.Is(err, errTimeSliceUsed) || ctx.Err() != nil {
			return err
		}
		failed = errors.Join(failed, err)
		changed = changed || err == nil
		if local, err = c.listings(input.session); err != nil {
			return fmt.Errorf("read recording %s: %w", input.session, err)
		}
	}
	if len(local) == 0 && failed != nil {
		return failed
	}
	if len(local) == 0 {
		return fmt.Errorf("no reachable node has recording %s", input.session)
	}
	if changed && failed == nil {
		c.fetchReplayThumbnail(ctx, input.session)
	}
	return c.registerReplica(ctx, input, local, remotes, changed, failed)
}

// repairOnce repairs a recording that a previous process may have left half written. It does so
// once per recording.
func (c *Manager) repairOnce(session string) error {
	if c.repaired[session] || c.store.IsGrowing(session) {
		return nil
	}
	dir, err := c.store.Recording(session)
	if err != nil {
		return err
	}
	report, err := recording.Repair(dir)
	if err != nil {
		return err
	}
	if !report.Clean() {
		c.log.Warn("recording repaired", "session", session, "segments", report.Segments, "bytes_cut", report.BytesCut, "damaged", report.Damaged)
	}
	c.repaired[session] = true
	return nil
}

// queryHolders queries the holders for their runs. It skips holders that do not have the recording.
// It also skips holders that are still recording, because they register their replicas later. The
// first requiredCount holders have registered replicas. A failed query counts as an error only for
// one of those holders.
func (c *Manager) queryHolders(ctx context.Context, session string, local []recording.Listing, nodes []string, requiredCount int) (all []holderRuns, failed error) {
	for i, node := range nodes {
		remote, err := c.queryHolder(ctx, session, local, node)
		switch {
		case err == nil:
			all = append(all, holderRuns{node, remote})
		case i < requiredCount && !errors.Is(err, errNotFound) && !errors.Is(err, errGrowing):
			failed = errors.Join(failed, err)
		}
	}
	return all, failed
}

// queryHolder returns the indexes of one holder's runs. It reuses the local listings that match.
func (c *Manager) queryHolder(ctx context.Context, session string, local []recording.Listing, node string) ([]recording.Listing, error) {
	p, err := c.openHolderSource(ctx, node)
	if err != nil {
		return nil, err
	}
	defer p.close()
	return p.listings(session, local)
}

// isRedundant reports whether the local replica is unregistered and enough other replicas contain
// all of its segments.
func (c *Manager) isRedundant(input *planInput, local []recording.Listing, remotes []holderRuns) bool {
	if len(local) == 0 || input.replicaOn(c.self) != nil {
		return false
	}
	fullCopies := 0
	for i := range remotes {
		n, o := input.node(remotes[i].node), input.replicaOn(remotes[i].node)
		if n == nil || !n.alive || !n.countsTowardTarget() || o == nil || !o.Complete {
			continue
		}
		if m := recording.PlanMerge(remotes[i].runs, local); m.Empty() {
			fullCopies++
		}
	}
	return fullCopies >= input.targetCount
}

// fetch copies the missing pieces from one holder.
func (c *Manager) fetch(ctx context.Context, session string, from *holderRuns, m *recording.Merge, deadline time.Time) error {
	if free, ok := c.store.Free(); !ok || free < m.Bytes()+diskReserve {
		return errNoSpace
	}
	dir, err := c.store.Recording(session)
	if err != nil {
		return err
	}
	staging, err := c.store.StagingDir(session)
	if err != nil {
		return err
	}
	p, err := c.openHolderSource(ctx, from.node)
	if err != nil {
		return err
	}
	defer p.close()
	for i := range m.Pieces {
		if err := c.fetchPiece(ctx, p, session, dir, staging, &m.Pieces[i], deadline); err != nil {
			return err
		}
	}
	if err := m.ApplyCuts(dir); err != nil {
		return err
	}
	c.metrics.merged.Inc()
	return errors.Join(c.store.MarkFinished(session), c.store.RemoveStaging(session))
}

// fetchPiece fetches one piece, resuming an earlier transfer if there is one.
func (c *Manager) fetchPiece(ctx context.Context, p source, session, dir, staging string, piece *recording.Piece, deadline time.Time) error {
	pw, err := recording.OpenPieceWriter(staging, piece)
	if err != nil {
		return err
	}
	for pw.Received() < piece.Bytes() && err == nil {
		if c.now().After(deadline) {
			err = errTimeSliceUsed
			break
		}
		offset, n := piece.SourceOffset(pw.Received())
		// Request about one second of data at a time, so that even a slow transfer notices the end
		// of fetchTimeSlice.
		n = min(n, maxRead, max(maxBlock, c.cfg.Rate))
		err = p.media(session, piece.From, offset, n, func(b []byte) error {
			c.metrics.received.Add(float64(len(b)))
			if _, err := pw.Write(b); err != nil {
				return err
			}
			return c.limiter.wait(ctx, len(b))
		})
	}
	if err != nil {
		return errors.Join(err, pw.Close())
	}
	if _, ok := c.store.Free(); !ok {
		return errors.Join(errNoSpace, pw.Close())
	}
	return pw.Finish(dir)
}

// registerReplica registers the local replica if it is new or has changed, and corrects the catalog
// if the recording is longer than the duration stored there. The last argument is the error of the
// preceding fetch, if any. registerReplica returns that error after it has registered the replica.
func (c *Manager) registerReplica(ctx context.Context, input *planInput, local []recording.Listing, remotes []holderRuns, changed bool, fetchErr error) error {
	own := input.replicaOn(c.self)
	// A replica that was complete stays complete even if a query failed.
	complete := fetchErr == nil || own != nil && own.Complete
	for i := range remotes {
		if m := recording.PlanMerge(local, remotes[i].runs); !m.Empty() {
			complete = false
		}
	}
	summary := recording.SummaryOf(local)
	if own == nil || changed || own.Complete != complete {
		if _, err := c.proposer.Propose(ctx, putReplica{input.session, c.self, summary.Bytes, complete}); err != nil {
			if errors.Is(err, ErrGone) {
				c.metrics.removed.Inc()
				return c.store.Remove(input.session)
			}
			return fmt.Errorf("register replica of recording %s: %w", input.session, err)
		}
	}
	if fetchErr == nil && !complete && !input.node(c.self).Draining {
		fetchErr = fmt.Errorf("recording %s is still incomplete", input.session)
	}
	if fetchErr != nil {
		return fetchErr
	}
	for i := range input.replicas {
		if o := &input.replicas[i]; o.Node != c.self {
			if n := input.node(o.Node); n != nil && n.alive {
				c.compared[replicaKey{input.session, o.Node}] = o.At
			}
		}
	}
	cataloged, err := c.catalog.Recording(ctx, input.session)
	if err != nil || cataloged.Duration >= summary.Duration {
		return err
	}
	changed, err = c.catalog.CorrectRecording(ctx, catalog.Recording{
		Session: input.session, Duration: summary.Duration, Bytes: summary.Bytes, Width: summary.Width, Height: summary.Height, Rate: summary.Rate,
		HasVideo: summary.HasVideo, HasAudio: summary.HasAudio,
	})
	if err != nil {
		return fmt.Errorf("update duration of recording %s: %w", input.session, err)
	}
	if changed {
		c.metrics.corrected.Inc()
		c.log.Info("recording extended with segments from other nodes", "session", input.session,
			"before_s", int(cataloged.Duration.Seconds()), "now_s", int(summary.Duration.Seconds()))
	}
	return nil
}

// removeLocal removes the local replica, after checking that each holder in step.keep has all of
// its segments.
func (c *Manager) removeLocal(ctx context.Context, input *planInput, s *step) error {
	local, err := c.listings(input.session)
	if err != nil {
		return fmt.Errorf("read recording %s: %w", input.session, err)
	}
	for _, node := range s.keep {
		remote, err := c.queryHolder(ctx, input.session, local, node)
		if err != nil {
			return err
		}
		if m := recording.PlanMerge(remote, local); !m.Empty() {
			// Register the replica again, so that the other nodes compare it with their replicas.
			_, err := c.proposer.Propose(ctx, putReplica{input.session, c.self, recording.SummaryOf(local).Bytes, true})
			return errors.Join(fmt.Errorf("node %s has an incomplete replica of recording %s", node, input.session), err)
		}
	}
	if _, err := c.proposer.Propose(ctx, dropReplica{input.session, c.self, s.keep}); err != nil {
		return fmt.Errorf("unregister replica of recording %s: %w", input.session, err)
	}
	c.log.Info("removing surplus recording replica", "session", input.session)
	c.metrics.removed.Inc()
	return c.store.Remove(input.session)
}

// canStore reports whether this node could store a recording of the given size now.
func (c *Manager) canStore(session string, size int64) bool {
	c.mu.Lock()
	failing := c.now().Before(c.retries[session].until)
	c.mu.Unlock()
	free, ok := c.store.Free()
	return ok && free >= size+diskReserve && !failing
}
