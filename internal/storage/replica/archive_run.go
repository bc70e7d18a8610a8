package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
)

// auditInterval is the interval at which the bucket is listed and compared with the replicated
// state. An audit takes one request per thousand objects.
const auditInterval = 24 * time.Hour

// RunArchive maintains the bucket's replicas until ctx ends. It uploads the complete local
// recordings that are assigned to this node. One node of the cluster also audits the bucket and
// removes deleted recordings from it. RunArchive is separate from Run, so that a slow bucket does
// not delay replication between nodes.
func (m *Manager) RunArchive(ctx context.Context) error {
	a := m.archive
	if a == nil {
		<-ctx.Done()
		return nil
	}
	defer a.cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	failing := false
	for {
		err := m.archivePass(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !failing && !a.backingOff(opRead, opWrite, opDelete) {
			a.log.Warn("failed to reconcile S3 replicas; retrying", "error", err)
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return nil
		case <-a.wake:
		case <-tick.C:
		}
	}
}

// archivePass does one pass of RunArchive.
func (m *Manager) archivePass(ctx context.Context) error {
	a := m.archive
	if a.backingOff(opRead, opDelete) {
		return nil
	}
	// Check the bucket at the start, and again after a failed read. Only a successful request
	// clears that failure, and there may be no other request until the next audit.
	if !a.bucketChecked.Load() || a.hasFailed(opRead) {
		if err := a.do(ctx, opRead, a.bucket.Check); err != nil {
			return err
		}
		a.bucketChecked.Store(true)
	}
	nodes, err := m.eligibleNodes(ctx)
	if err != nil {
		return err
	}
	// Only the first-ranked node audits the bucket and applies deletions.
	if len(nodes) == 0 || rendezvous.Rank(ArchiveNodeID, nodes)[0] != m.self {
		a.lastAudit = time.Time{} // tells the steps below that this node is not responsible
	} else if a.lastAudit.IsZero() || m.now().Sub(a.lastAudit) >= auditInterval {
		if err := m.audit(ctx); err != nil {
			return err
		}
	}
	m.recoverUnregistered(ctx)
	if err := m.applyBucketDeletions(ctx); err != nil {
		return err
	}
	if err := m.eraseBucketLanguages(ctx); err != nil {
		return err
	}
	// While uploads must wait, skip them, but still test whether earlier failures are over.
	if m.uploadsWait != nil && m.uploadsWait(ctx) {
		return a.confirmRecovery(ctx)
	}
	if err := m.uploadThumbnails(ctx); err != nil {
		return err
	}
	if err := m.uploadDue(ctx, nodes); err != nil {
		return err
	}
	if err := m.uploadCollectedSamples(ctx); err != nil {
		return err
	}
	return a.confirmRecovery(ctx)
}

// eligibleNodes returns the reachable media nodes that are not draining.
func (m *Manager) eligibleNodes(ctx context.Context) (ids []string, err error) {
	members, err := m.members(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range members {
		if n.Media && !n.Draining && (n.ID == m.self || m.network.Alive(n.ID)) {
			ids = append(ids, n.ID)
		}
	}
	return ids, nil
}

// applyBucketDeletions removes the objects of all recordings and videos that were deleted since the
// last call. It does nothing unless this node is responsible for the bucket's audits and deletions.
func (m *Manager) applyBucketDeletions(ctx context.Context) error {
	a := m.archive
	index := m.state.Index()               // changes whenever the replicated state does
	isResponsible := !a.lastAudit.IsZero() // only the responsible node audits the bucket
	if !isResponsible || index == a.deletionsIndex {
		return nil
	}
	// a.deletedUpTo is the time of the latest deletion that has been applied. The query includes that
	// time itself, so a.deletedAtCursor lists the UUIDs to skip because they are already done.
	all, last, err := m.deletedSince(ctx, a.deletedUpTo)
	if err != nil {
		return err
	}
	for _, uuid := range all {
		if a.deletedAtCursor[uuid] {
			continue
		}
		if err := m.deleteFromBucket(ctx, uuid); err != nil {
			return err
		}
		a.retryUploads() // there may be room now
	}
	if last != a.deletedUpTo {
		a.deletedUpTo, a.deletedAtCursor = last, map[string]bool{}
	}
	for _, uuid := range all {
		a.deletedAtCursor[uuid] = true
	}
	a.deletionsIndex = index
	return nil
}

// deleteFromBucket deletes the objects of the recording or video with the given UUID, if its deletion
// is recorded.
func (m *Manager) deleteFromBucket(ctx context.Context, uuid string) error {
	status, err := m.Lifecycle.Status(ctx, uuid)
	if err != nil {
		return err
	}
	if status.State != catalog.RecordingDiscarded {
		return nil
	}
	if err := m.archive.remove(ctx, recordingPrefix(uuid)); err != nil {
		return err
	}
	if err := m.archive.remove(ctx, samplesPrefix+uuid+"/"); err != nil {
		return err
	}
	// The UUID may name a recording or a video. Delete thumbnails only if no such video exists.
	if _, err := m.catalog.Video(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
		return m.archive.remove(ctx, postersPrefix+uuid+"/")
	}
	return nil
}

// uploadThumbnails uploads the queued thumbnails.
func (m *Manager) uploadThumbnails(ctx context.Context) error {
	a := m.archive
	for len(a.thumbnailQueue) > 0 {
		a.pendingThumbnails[<-a.thumbnailQueue] = true
	}
	if a.backingOff(opWrite) {
		return nil
	}
	for thumb := range a.pendingThumbnails {
		err := m.uploadThumbnail(ctx, thumb)
		// If the bucket has failed, keep the thumbnail for the next pass. Any other failure concerns
		// only this thumbnail, which is dropped from the queue.
		if err != nil && (a.backingOff(opRead, opWrite, opDelete) || errors.Is(err, errBackingOff) || ctx.Err() != nil) {
			return err
		}
		delete(a.pendingThumbnails, thumb)
		if err != nil {
			a.log.Warn("failed to upload thumbnail to S3", "video", thumb.video, "error", err)
		}
	}
	return nil
}

// uploadDue uploads the recordings that are assigned to this node. If a local recording cannot be
// read, it is skipped and retried later. A failure of the bucket ends the pass.
func (m *Manager) uploadDue(ctx context.Context, nodes []string) error {
	a := m.archive
	// Skip the pass if the last one found nothing to upload, is recent, and neither the replicated
	// state nor the eligible nodes have changed since.
	inputs := passInputs{index: m.state.Index(), nodes: strings.Join(nodes, " "), at: m.now()}
	last := a.lastPass
	unchanged := last.index == inputs.index && last.nodes == inputs.nodes
	if last.idle && unchanged && inputs.at.Sub(last.at) < fullPassInterval {
		return nil
	}
	a.lastPass = passInputs{}
	sessions, err := m.dueUploads(ctx, nodes)
	if err != nil {
		return err
	}
	inputs.idle = len(sessions) == 0
	a.metrics.waiting.Set(float64(len(sessions)))
	// Waiting for 0 bytes only checks whether replays may be sent over the current Internet
	// connection.
	if a.backingOff(opWrite) || m.uplink.Wait(ctx, 0) != nil {
		return nil
	}
	// Try recently rejected recordings last, so that a recording too large for the bucket does not
	// hold up smaller recordings.
	slices.SortStableFunc(sessions, func(x, y string) int { return a.rejectedAt[x].Compare(a.rejectedAt[y]) })
	for _, session := range sessions {
		if err := m.tryUpload(ctx, session); err != nil {
			return err
		}
	}
	if inputs.idle {
		// Nothing is left to upload, so forget the earlier attempts.
		clear(a.rejectedAt)
		clear(a.uploaded)
		clear(a.retries)
		a.lastPass = inputs
	}
	return nil
}

// tryUpload uploads a recording unless it is waiting for a retry. It returns an error only if the pass
// must end. After a failure that concerns only this recording, it schedules a retry.
func (m *Manager) tryUpload(ctx context.Context, session string) error {
	a := m.archive
	retry := a.retries[session]
	if m.now().Before(retry.retryAt) {
		return nil
	}
	err := m.uploadRecording(ctx, session)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil {
		delete(a.retries, session)
		a.metrics.waiting.Dec()
		m.Wake() // a node's replica may now be surplus
		return nil
	}
	bucketFailed := a.backingOff(opRead, opWrite, opDelete) || errors.Is(err, errBackingOff)
	if bucketFailed {
		a.rejectedAt[session] = m.now()
		return err
	}
	retry.delay = min(max(2*retry.delay, minBackoff), maxBackoff)
	if retry.delay == minBackoff { // log only the first failure
		a.log.Warn("failed to upload recording to S3; retrying", "session", session, "error", err)
	}
	retry.retryAt = m.now().Add(retry.delay)
	a.retries[session] = retry
	return nil
}

// dueUploads lists the recordings that this node must upload. A recording qualifies if its replica
// in the bucket is missing or outdated, and this node ranks first among the nodes with a complete
// replica.
func (m *Manager) dueUploads(ctx context.Context, nodes []string) (sessions []string, err error) {
	err = m.eachRecording(ctx, func(r *catalog.Recording, replicas []Replica) {
		if m.shouldUpload(r.Session, replicas, nodes) {
			sessions = append(sessions, r.Session)
		}
	})
	if err != nil {
		return nil, err
	}
	return sessions, nil
}

// shouldUpload reports whether a recording meets the conditions of dueUploads. nodes lists the
// eligible nodes.
func (m *Manager) shouldUpload(session string, replicas []Replica, nodes []string) bool {
	var complete []string
	var newest, archived Replica
	eligible := map[string]bool{}
	for _, n := range nodes {
		eligible[n] = true
	}
	for _, replica := range replicas {
		switch {
		case replica.Node == ArchiveNodeID:
			archived = replica
		case replica.Complete && eligible[replica.Node]:
			complete = append(complete, replica.Node)
			if replica.At.After(newest.At) {
				newest = replica
			}
		}
	}
	if len(complete) == 0 || rendezvous.Rank(session, complete)[0] != m.self || m.store.IsGrowing(session) {
		return false
	}
	// newest is the most recently updated complete replica on a node, and archived the bucket's.
	isOutdated := newest.At.After(archived.At) && newest.Bytes != archived.Bytes
	return !archived.Complete || isOutdated
}

func encodeManifest(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode manifest: %w", err)
	}
	return b, nil
}
