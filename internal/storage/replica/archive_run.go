package replica

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/internal/storage/blob"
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
		a.lastAudit = time.Time{}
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
	index := m.state.Index()
	isResponsible := !a.lastAudit.IsZero() // only the responsible node audits the bucket
	if !isResponsible || index == a.deletionsIndex {
		return nil
	}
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
		retry := a.retries[session]
		if m.now().Before(retry.retryAt) {
			continue
		}
		err := m.uploadRecording(ctx, session)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			delete(a.retries, session)
			a.metrics.waiting.Dec()
			m.Wake() // a node's replica may now be surplus
			continue
		}
		if a.backingOff(opRead, opWrite, opDelete) || errors.Is(err, errBackingOff) {
			a.rejectedAt[session] = m.now()
			return err
		}
		retry.delay = min(max(2*retry.delay, minBackoff), maxBackoff)
		if retry.delay == minBackoff { // log only the first failure
			a.log.Warn("failed to upload recording to S3; retrying", "session", session, "error", err)
		}
		retry.retryAt = m.now().Add(retry.delay)
		a.retries[session] = retry
	}
	if inputs.idle {
		clear(a.rejectedAt)
		clear(a.uploaded)
		clear(a.retries)
		a.lastPass = inputs
	}
	return nil
}

// dueUploads lists the recordings that this node must upload. A recording qualifies if its replica
// in the bucket is missing or outdated, and this node ranks first among the nodes with a complete
// replica.
func (m *Manager) dueUploads(ctx context.Context, nodes []string) (sessions []string, err error) {
	for after := ""; ; {
		batch, err := m.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return nil, fmt.Errorf("list recordings: %w", err)
		}
		if len(batch) == 0 {
			return sessions, nil
		}
		first := batch[0].Session
		after = batch[len(batch)-1].Session
		replicas, err := m.replicasBetween(ctx, first, after)
		if err != nil {
			return nil, err
		}
		for i := range batch {
			if session := batch[i].Session; m.shouldUpload(session, replicas[session], nodes) {
				sessions = append(sessions, session)
			}
		}
	}
}

// shouldUpload reports whether a recording meets the conditions of dueUploads. nodes lists the
// eligible nodes.
func (m *Manager) shouldUpload(session string, replicas []Replica, nodes []string) bool {
	var complete []string
	var newest, archived Replica
	alive := map[string]bool{}
	for _, n := range nodes {
		alive[n] = true
	}
	for _, replica := range replicas {
		switch {
		case replica.Node == ArchiveNodeID:
			archived = replica
		case replica.Complete && alive[replica.Node]:
			complete = append(complete, replica.Node)
			if replica.At.After(newest.At) {
				newest = replica
			}
		}
	}
	if len(complete) == 0 || rendezvous.Rank(session, complete)[0] != m.self || m.store.IsGrowing(session) {
		return false
	}
	isOutdated := newest.At.After(archived.At) && newest.Bytes != archived.Bytes
	return !archived.Complete || isOutdated
}

// audit lists the bucket and compares it with the replicated state. It unregisters missing or
// incomplete replicas so that they are uploaded again, applies deletions that were missed, and
// queues missing thumbnails. It queues recordings that the state does not mention for recovery.
func (m *Manager) audit(ctx context.Context) error {
	a := m.archive
	// Note the time of the latest deletion first. The audit covers all deletions up to then, and
	// applyBucketDeletions continues from there.
	_, latest, err := m.deletedSince(ctx, 0)
	if err != nil {
		return err
	}
	stored := bucketContents{}
	err = a.list(ctx, recordingsPrefix, stored.add)
	if err != nil {
		return err
	}
	if err := a.list(ctx, samplesPrefix, stored.addSampleCache); err != nil {
		return err
	}
	thumbnails := map[string]int64{}
	err = a.list(ctx, postersPrefix, func(name string, _ int64) error {
		if thumb, ok := parseThumbnail(name); ok {
			thumbnails[thumb.video] = max(thumbnails[thumb.video], thumb.version)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := m.reconcileBucket(ctx, stored); err != nil {
		return err
	}
	for video := range thumbnails {
		if err := m.deleteFromBucket(ctx, video); err != nil {
			return err
		}
	}
	if err := m.removeKeptVersions(ctx, thumbnails); err != nil {
		return err
	}
	if err := m.queueMissingThumbnails(ctx, thumbnails); err != nil {
		return err
	}
	a.lastAudit, a.deletedUpTo, a.deletedAtCursor, a.deletionsIndex = m.now(), latest, map[string]bool{}, 0
	return nil
}

// bucketUsage summarizes a recording's objects in the bucket.
type bucketUsage struct {
	bytes       int64
	hasManifest bool
}

// bucketContents holds the recordings in a bucket, by session.
type bucketContents map[string]*bucketUsage

// add counts an object. It is a callback for Bucket.List.
func (c bucketContents) add(name string, size int64) error {
	session, file, ok := strings.Cut(strings.TrimPrefix(name, recordingsPrefix), "/")
	if !ok {
		return nil
	}
	usage := c[session]
	if usage == nil {
		usage = &bucketUsage{}
		c[session] = usage
	}
	if file == manifestName {
		usage.hasManifest = true
	} else {
		usage.bytes += size
	}
	return nil
}

// has reports whether a recording of the given size was uploaded completely.
func (c bucketContents) has(session string, bytes int64) bool {
	usage := c[session]
	return usage != nil && usage.hasManifest && usage.bytes == bytes
}

// reconcileBucket compares the bucket's registered replicas with the objects that the bucket
// actually stores. It handles damaged replicas and removes the objects of deleted recordings.
func (m *Manager) reconcileBucket(ctx context.Context, stored bucketContents) error {
	registered := map[string]int64{}
	register := func(replica Replica) { registered[replica.Session] = replica.Bytes }
	err := m.eachReplica(ctx, register, `WHERE node = ? ORDER BY session`, ArchiveNodeID)
	if err != nil {
		return err
	}
	for session, bytes := range registered {
		if stored.has(session, bytes) {
			continue
		}
		if err := m.markDamaged(ctx, session); err != nil {
			return err
		}
	}
	m.archive.unregistered = nil
	for session, usage := range stored {
		status, err := m.Lifecycle.Status(ctx, session)
		if err != nil {
			return err
		}
		_, isRegistered := registered[session]
		switch {
		case status.State == catalog.RecordingDiscarded && isRegistered:
			err = errors.Join(m.deleteFromBucket(ctx, session), m.announceDeletion(session))
		case status.State == catalog.RecordingDiscarded:
			err = m.deleteFromBucket(ctx, session)
		case !isRegistered && usage.hasManifest:
			m.archive.unregistered = append(m.archive.unregistered, session)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markDamaged causes a damaged replica in the bucket to be uploaded again. If no node has a
// complete replica, it keeps the remaining objects and logs an error.
func (m *Manager) markDamaged(ctx context.Context, session string) error {
	all, err := m.replicasOf(ctx, session)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(replica Replica) bool { return replica.Node != ArchiveNodeID && replica.Complete }) {
		m.archive.log.Error("S3 replica is missing or corrupt and no node has a complete replica", "session", session)
		return nil
	}
	m.archive.log.Warn("S3 replica is missing or corrupt; uploading it again", "session", session)
	if err := m.archive.remove(ctx, recordingPrefix(session)+manifestName); err != nil {
		return err
	}
	if _, err := m.proposer.Propose(ctx, dropReplica{Session: session, Node: ArchiveNodeID}); err != nil {
		return fmt.Errorf("unregister S3 replica: %w", err)
	}
	return nil
}

// queueMissingThumbnails queues the replays' thumbnails that the bucket lacks. The map holds the
// newest thumbnail version in the bucket, by video.
func (m *Manager) queueMissingThumbnails(ctx context.Context, thumbnails map[string]int64) error {
	for after := ""; ; {
		batch, err := m.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return fmt.Errorf("list recordings: %w", err)
		}
		if len(batch) == 0 {
			return nil
		}
		after = batch[len(batch)-1].Session
		for i := range batch {
			s, err := m.catalog.Session(ctx, batch[i].Session)
			if err != nil {
				continue
			}
			if s.Replay == "" {
				continue
			}
			v, err := m.catalog.Video(ctx, s.Replay)
			if err != nil {
				continue
			}
			if v.Poster < 1 || thumbnails[v.UUID] >= v.Poster {
				continue
			}
			for _, size := range thumbnailSizes {
				// Poster fetches the thumbnail from another node if necessary.
				if _, err := m.Poster(v.UUID, v.Poster, size); err == nil {
					m.archive.pendingThumbnails[thumbnail{v.UUID, v.Poster, ""}] = true // in all sizes
				}
			}
		}
	}
}

// parseThumbnail parses a thumbnail's object name.
func parseThumbnail(name string) (thumb thumbnail, ok bool) {
	dir, file := path.Split(name)
	video := path.Base(dir)
	number, rest, ok := strings.Cut(file, "-")
	version, err := strconv.ParseInt(number, 10, 64)
	thumb = thumbnail{video, version, blob.PosterSize(strings.TrimSuffix(rest, ".jpg"))}
	return thumb, ok && err == nil && version > 0 && thumb.name() == name
}

func encodeManifest(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode manifest: %w", err)
	}
	return b, nil
}
