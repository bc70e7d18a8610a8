package replica

import (
	"context"
	"errors"
	"slices"

	"shoal/internal/catalog"
)

// BucketProgress counts the recordings that videos use, and those of them that are in the bucket.
func (m *Manager) BucketProgress(ctx context.Context) (copied, total int, err error) {
	inBucket := map[string]bool{}
	err = m.eachReplica(ctx, func(r Replica) { inBucket[r.Session] = r.Complete }, `WHERE node = ?`, ArchiveNodeID)
	if err != nil {
		return 0, 0, err
	}
	for after := ""; ; {
		batch, err := m.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return copied, total, err
		}
		if len(batch) == 0 {
			return copied, total, nil
		}
		for _, r := range batch {
			if inBucket[r.Session] {
				copied++
			}
		}
		total += len(batch)
		after = batch[len(batch)-1].Session
	}
}

// BucketFailing reports whether this node's requests to the bucket have failed and not yet recovered.
func (m *Manager) BucketFailing() bool {
	if m.archive == nil {
		return false
	}
	m.archive.mu.Lock()
	defer m.archive.mu.Unlock()
	return m.archive.backoff != [numOperations]backoff{}
}

// BucketChange describes what would happen if another bucket replaced the current one.
type BucketChange struct {
	// Stranded lists the sessions of which neither a reachable node nor the new bucket has a
	// complete replica, while the current bucket has one.
	Stranded []string
	// Unknown counts the new bucket's recordings that the catalog has never known.
	Unknown int
}

// PlanBucketChange examines a change of the bucket without making it. next is nil for no bucket.
func (m *Manager) PlanBucketChange(ctx context.Context, next Bucket) (change BucketChange, err error) {
	stored := bucketContents{}
	if next != nil {
		if err := next.List(ctx, recordingsPrefix, stored.add); err != nil {
			return change, err
		}
	}
	for session, usage := range stored {
		status, err := m.Lifecycle.Status(ctx, session)
		if err != nil {
			return change, err
		}
		if usage.hasManifest && status.State == catalog.RecordingUnknown {
			change.Unknown++
		}
	}
	var leftBehind []string
	err = m.eachReplica(ctx, func(r Replica) {
		if !stored.has(r.Session, r.Bytes) {
			leftBehind = append(leftBehind, r.Session)
		}
	}, `WHERE node = ? ORDER BY session`, ArchiveNodeID)
	if err != nil {
		return change, err
	}
	for _, session := range leftBehind {
		needed, err := m.needsBucket(ctx, session)
		if err != nil {
			return change, err
		}
		if needed {
			change.Stranded = append(change.Stranded, session)
		}
	}
	return change, ctx.Err()
}

// needsBucket reports whether a video uses a recording that no node can supply in full.
func (m *Manager) needsBucket(ctx context.Context, session string) (bool, error) {
	_, err := m.catalog.Recording(ctx, session)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	replicas, err := m.replicasOf(ctx, session)
	// A replica stays registered while its disk is missing, so look for the files too.
	isHere := func(r Replica) bool {
		return r.Complete && r.Node == m.self && m.store.Err() == nil && m.hasFiles(session)
	}
	isOnPeer := func(r Replica) bool {
		if !r.Complete || r.Node == m.self || r.Node == ArchiveNodeID || !m.network.Alive(r.Node) {
			return false
		}
		summary, err := m.summary(ctx, r.Node, session)
		return err == nil && summary.Duration > 0
	}
	return !slices.ContainsFunc(replicas, isHere) && !slices.ContainsFunc(replicas, isOnPeer), err
}
