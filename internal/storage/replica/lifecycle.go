package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
)

// deleteTimeout is the timeout for committing a deletion. It is shorter than a node's shutdown
// timeout.
const deleteTimeout = 4 * time.Second

// Remove deletes the recording of a deleted video or stream from all nodes, including offline nodes
// once they return. A missing recording is not an error. It returns lifecycle.ErrInUse if a video
// uses the recording.
func (m *Manager) Remove(session string) error {
	ctx, cancel := context.WithTimeout(context.Background(), deleteTimeout)
	defer cancel()
	status, err := m.Lifecycle.Status(ctx, session)
	switch {
	case err != nil:
		return err
	case status.State == catalog.RecordingSaved: // a video uses it
		return lifecycle.ErrInUse
	case status.State == catalog.RecordingDiscarded: // the catalog has recorded its deletion
		_, err = m.Lifecycle.Purge(ctx, session)
		return errors.Join(err, m.announceDeletion(session))
	}
	// The catalog has not recorded the deletion, because it has never known the session or has not
	// been migrated to track deletions. Record it with a tombstone, which Purge also accepts.
	if _, err := m.proposer.Propose(ctx, putTombstone{[]string{session}}); err != nil {
		return fmt.Errorf("record deletion: %w", err)
	}
	_, err = m.Lifecycle.Purge(ctx, session)
	return err
}

// RemovePosters deletes a deleted video's thumbnails from all nodes.
func (m *Manager) RemovePosters(video string) error {
	return errors.Join(m.store.RemovePosters(video), m.announceDeletion(video))
}

// announceDeletion commits a tombstone, which makes all nodes and the bucket delete the files of a
// session or video. A single node without a bucket needs none.
func (m *Manager) announceDeletion(uuid string) error {
	ctx, cancel := context.WithTimeout(context.Background(), deleteTimeout)
	defer cancel()
	single, err := m.isSingleNode(ctx)
	if err != nil {
		return err
	}
	if single && m.archive == nil {
		return nil
	}
	if _, err := m.proposer.Propose(ctx, putTombstone{[]string{uuid}}); err != nil {
		return fmt.Errorf("delete replicas: %w", err)
	}
	return nil
}

// purge deletes the local replica if the recording's deletion is recorded.
func (m *Manager) purge(ctx context.Context, session string) error {
	removed, err := m.Lifecycle.Purge(ctx, session)
	if removed {
		m.metrics.removed.Inc()
	}
	return err
}

// Join merges local recording src into local recording dst (see lifecycle.Manager.Merge), and
// replicates the result.
func (m *Manager) Join(ctx context.Context, src, dst string) error {
	if m.isGrowing(dst) { // Merge checks only for a recorder, and not for a running Backfill
		return fmt.Errorf("append recording %s to %s: %w", src, dst, lifecycle.ErrInProgress)
	}
	if err := m.Lifecycle.Merge(ctx, src, dst); err != nil {
		return err
	}
	m.metrics.merged.Inc()
	m.Wake()
	return nil
}

// markChanged registers the local replica as incomplete after its files have changed, if it is
// registered as complete. The next reconciliation pass then compares it with the other replicas and
// registers it again, which makes the other nodes compare their replicas too.
func (m *Manager) markChanged(ctx context.Context, session string) error {
	all, err := m.replicasOf(ctx, session)
	if slices.ContainsFunc(all, func(r Replica) bool { return r.Node == m.self && r.Complete }) {
		_, err = m.proposer.Propose(ctx, putReplica{
			Session: session,
			Node:    m.self,
			Bytes:   m.store.Size(session),
			Whole:   false,
		})
	}
	return err
}

// listings returns the indexes of a session's local runs, or nil if there is no recording.
func (m *Manager) listings(session string) ([]recording.Listing, error) {
	runs, err := m.Lifecycle.Listings(session)
	if err != nil {
		return nil, err
	}
	return m.beforeRollover(session, runs)
}

// beforeRollover omits the segments that belong to the next session. At a rollover, a broadcast ends
// one session and continues in a new one, from segment status.EndSegment on. Later segments in the
// old recording must not spread to other replicas before package lifecycle has moved them.
func (m *Manager) beforeRollover(session string, runs []recording.Listing) ([]recording.Listing, error) {
	status, err := m.catalog.RecordingStatus(context.Background(), session)
	return recording.Slice(runs, 0, status.EndSegment), err
}

// recoverUnregistered recovers the recordings that the last audit found, once the node is ready.
func (m *Manager) recoverUnregistered(ctx context.Context) {
	a := m.archive
	if len(a.unregistered) == 0 || !m.Lifecycle.CanRecover(ctx) {
		return
	}
	for _, session := range a.unregistered {
		if err := m.recoverFromBucket(ctx, session); err != nil && ctx.Err() == nil {
			a.log.Warn("failed to recover recording from S3; retrying at the next audit", "session", session, "error", err)
		}
	}
	a.unregistered = nil
}

// recoverFromBucket registers a recording that is in the bucket but has no known replica, as happens
// after a restore from an older backup. It gives the recording a video if necessary.
func (m *Manager) recoverFromBucket(ctx context.Context, session string) error {
	known, err := m.replicasOf(ctx, session)
	if err != nil {
		return err
	}
	if len(known) > 0 || m.store.Size(session) > 0 {
		return nil
	}
	runs, err := m.queryHolder(ctx, session, nil, ArchiveNodeID)
	if err != nil {
		return err
	}
	saved, err := m.Lifecycle.RecoverRemote(ctx, session, runs)
	if err != nil {
		return err
	}
	if !saved {
		return nil
	}
	// The bucket's replica counts as Whole, because no other replica is known.
	_, err = m.proposer.Propose(ctx, putReplica{
		Session: session,
		Node:    ArchiveNodeID,
		Bytes:   recording.SummaryOf(runs).Bytes,
		Whole:   true,
	})
	return err
}
