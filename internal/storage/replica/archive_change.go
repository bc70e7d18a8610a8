package replica

import (
	"context"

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
	var allWorking [numOperations]backoff // an operation that works has a zero backoff
	return m.archive.backoff != allWorking
}

// BucketChange describes what would happen if another bucket replaced the current one.
type BucketChange struct {
	// Stranded lists the sessions whose recordings would be lost: only the current bucket has them
	// (see OnlyCopies), and the new bucket does not.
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
	onlyCopies, err := m.OnlyCopies(ctx, ArchiveNodeID)
	if err != nil {
		return change, err
	}
	for _, only := range onlyCopies {
		if !stored.has(only.Session, replicaOn(m.cachedReplicas(only.Session), ArchiveNodeID).Bytes) {
			change.Stranded = append(change.Stranded, only.Session)
		}
	}
	return change, nil
}
