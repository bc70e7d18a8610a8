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
// removes deleted recordings from it. It is separate from Run, so that a slow bucket does not delay
// replication between nodes.
func (c *Manager) RunArchive(ctx context.Context) error {
	a := c.archive
	if a == nil {
		<-ctx.Done()
		return nil
	}
	defer a.cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	failing := false
	for {
		err := c.archivePass(ctx)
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
func (c *Manager) archivePass(ctx context.Context) error {
	a := c.archive
	if a.backingOff(opRead, opDelete) {
		return nil
	}
	if !a.checked {
		if err := a.do(ctx, opRead, a.bucket.Check); err != nil {
			return err
		}
		a.checked = true
	}
	nodes, err := c.eligibleNodes(ctx)
	if err != nil {
		return err
	}
	// Only the first-ranked node audits the bucket and applies deletions.
	if len(nodes) == 0 || rendezvous.Rank(Archive, nodes)[0] != c.self {
		a.lastAudit = time.Time{}
	} else if a.lastAudit.IsZero() || c.now().Sub(a.lastAudit) >= auditInterval {
		if err := c.audit(ctx); err != nil {
			return err
		}
	}
	if err := c.applyBucketDeletions(ctx); err != nil {
		return err
	}
	if err := c.uploadThumbnails(ctx); err != nil {
		return err
	}
	if err := c.uploadDue(ctx, nodes); err != nil {
		return err
	}
	return a.confirmRecovery(ctx)
}

// eligibleNodes returns the reachable media nodes that are not draining.
func (c *Manager) eligibleNodes(ctx context.Context) (ids []string, err error) {
	members, err := c.members(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range members {
		if n.Media && !n.Draining && (n.ID == c.self || c.network.Alive(n.ID)) {
			ids = append(ids, n.ID)
		}
	}
	return ids, nil
}

// applyBucketDeletions removes the objects of all recordings and videos that were deleted since the
// last call. It does nothing unless this node is responsible for the bucket's audits and deletions.
func (c *Manager) applyBucketDeletions(ctx context.Context) error {
	a := c.archive
	index := c.state.Index()
	if a.lastAudit.IsZero() || index == a.deletionsIndex {
		return nil
	}
	all, last, err := c.deletedSince(ctx, a.deletedUpTo)
	if err != nil {
		return err
	}
	for _, uuid := range all {
		if a.deletedAtCursor[uuid] {
			continue
		}
		if err := c.deleteFromBucket(ctx, uuid); err != nil {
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

// deleteFromBucket deletes the objects of the recording or video with the given UUID, unless the
// catalog still lists that recording or video.
func (c *Manager) deleteFromBucket(ctx context.Context, uuid string) error {
	if _, err := c.catalog.Recording(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
		if err := c.archive.remove(ctx, recordingPrefix(uuid)); err != nil {
			return err
		}
	}
	if _, err := c.catalog.Video(ctx, uuid); errors.Is(err, catalog.ErrNotFound) {
		return c.archive.remove(ctx, postersPrefix+uuid+"/")
	}
	return nil
}

// uploadThumbnails uploads the queued thumbnails.
func (c *Manager) uploadThumbnails(ctx context.Context) error {
	a := c.archive
	for len(a.thumbnailQueue) > 0 {
		a.pendingThumbnails[<-a.thumbnailQueue] = true
	}
	if a.backingOff(opWrite) {
		return nil
	}
	for p := range a.pendingThumbnails {
		err := c.uploadThumbnail(ctx, p)
		if err != nil && (a.backingOff(opRead, opWrite, opDelete) || errors.Is(err, errBackingOff) || ctx.Err() != nil) {
			return err
		}
		if delete(a.pendingThumbnails, p); err != nil {
			a.log.Warn("failed to upload thumbnail to S3", "video", p.video, "error", err)
		}
	}
	return nil
}

// uploadDue uploads the recordings that are assigned to this node. If a local recording cannot be
// read, it is skipped and retried later. A failure of the bucket ends the pass.
func (c *Manager) uploadDue(ctx context.Context, nodes []string) error {
	a := c.archive
	inputs := passInputs{index: c.state.Index(), nodes: strings.Join(nodes, " "), at: c.now()}
	if l := a.lastPass; l.idle && l.index == inputs.index && l.nodes == inputs.nodes && inputs.at.Sub(l.at) < fullPassInterval {
		return nil
	}
	a.lastPass = passInputs{}
	sessions, err := c.dueUploads(ctx, nodes)
	if err != nil {
		return err
	}
	inputs.idle = len(sessions) == 0
	a.metrics.waiting.Set(float64(len(sessions)))
	if a.backingOff(opWrite) {
		return nil
	}
	// Try recently rejected recordings last, so that a recording too large for the bucket does not
	// hold up smaller recordings.
	slices.SortStableFunc(sessions, func(x, y string) int { return a.rejectedAt[x].Compare(a.rejectedAt[y]) })
	for _, session := range sessions {
		t := a.retries[session]
		if c.now().Before(t.until) {
			continue
		}
		err := c.uploadRecording(ctx, session)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			delete(a.retries, session)
			a.metrics.waiting.Dec()
			c.Wake() // a node's replica may now be surplus
			continue
		}
		if a.backingOff(opRead, opWrite, opDelete) || errors.Is(err, errBackingOff) {
			a.rejectedAt[session] = c.now()
			return err
		}
		if t.delay = min(max(2*t.delay, minBackoff), maxBackoff); t.delay == minBackoff {
			a.log.Warn("failed to upload recording to S3; retrying", "session", session, "error", err)
		}
		t.until = c.now().Add(t.delay)
		a.retries[session] = t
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
func (c *Manager) dueUploads(ctx context.Context, nodes []string) (sessions []string, err error) {
	for after := ""; ; {
		batch, err := c.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return nil, fmt.Errorf("list recordings: %w", err)
		}
		if len(batch) == 0 {
			return sessions, nil
		}
		first := batch[0].Session
		after = batch[len(batch)-1].Session
		replicas, err := c.replicasBetween(ctx, first, after)
		if err != nil {
			return nil, err
		}
		for i := range batch {
			if session := batch[i].Session; c.shouldUpload(session, replicas[session], nodes) {
				sessions = append(sessions, session)
			}
		}
	}
}

// shouldUpload reports whether a recording meets the conditions of dueUploads. nodes lists the
// eligible nodes.
func (c *Manager) shouldUpload(session string, replicas []Replica, nodes []string) bool {
	var complete []string
	var newest, archived Replica
	alive := map[string]bool{}
	for _, n := range nodes {
		alive[n] = true
	}
	for _, o := range replicas {
		switch {
		case o.Node == Archive:
			archived = o
		case o.Complete && alive[o.Node]:
			complete = append(complete, o.Node)
			if o.At.After(newest.At) {
				newest = o
			}
		}
	}
	if len(complete) == 0 || rendezvous.Rank(session, complete)[0] != c.self || c.store.IsGrowing(session) {
		return false
	}
	return !archived.Complete || newest.At.After(archived.At) && newest.Bytes != archived.Bytes
}

// audit lists the bucket and compares it with the replicated state. It unregisters missing or
// incomplete replicas so that they are uploaded again, applies deletions that were missed, and
// queues missing thumbnails. It keeps objects that the state does not mention, because a catalog
// restored from a backup may lack recordings that are still wanted.
func (c *Manager) audit(ctx context.Context) error {
	a := c.archive
	_, latest, err := c.deletedSince(ctx, 0)
	if err != nil {
		return err
	}
	stored := map[string]*bucketUsage{}
	err = a.list(ctx, recordingsPrefix, func(name string, size int64) error {
		session, file, ok := strings.Cut(strings.TrimPrefix(name, recordingsPrefix), "/")
		if !ok {
			return nil
		}
		h := stored[session]
		if h == nil {
			h = &bucketUsage{}
			stored[session] = h
		}
		if file == manifestName {
			h.hasManifest = true
		} else {
			h.bytes += size
		}
		return nil
	})
	if err != nil {
		return err
	}
	thumbnails := map[string]int64{}
	err = a.list(ctx, postersPrefix, func(name string, _ int64) error {
		if p, ok := parseThumbnail(name); ok {
			thumbnails[p.video] = max(thumbnails[p.video], p.version)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.reconcileBucket(ctx, stored); err != nil {
		return err
	}
	for video := range thumbnails {
		if err := c.purgeIfDeleted(ctx, video); err != nil {
			return err
		}
	}
	if err := c.queueMissingThumbnails(ctx, thumbnails); err != nil {
		return err
	}
	a.lastAudit, a.deletedUpTo, a.deletedAtCursor, a.deletionsIndex = c.now(), latest, map[string]bool{}, 0
	return nil
}

// bucketUsage summarizes a recording's objects in the bucket.
type bucketUsage struct {
	bytes       int64
	hasManifest bool
}

// reconcileBucket compares the bucket's registered replicas with the objects that the bucket
// actually stores. It handles damaged replicas and removes the objects of deleted recordings.
func (c *Manager) reconcileBucket(ctx context.Context, stored map[string]*bucketUsage) error {
	registered := map[string]int64{}
	err := c.eachReplica(ctx, func(o Replica) { registered[o.Session] = o.Bytes }, `WHERE node = ? ORDER BY session`, Archive)
	if err != nil {
		return err
	}
	for session, bytes := range registered {
		if h := stored[session]; h != nil && h.hasManifest && h.bytes == bytes {
			continue
		}
		if err := c.markDamaged(ctx, session); err != nil {
			return err
		}
	}
	for session := range stored {
		if _, ok := registered[session]; ok {
			continue
		}
		if err := c.purgeIfDeleted(ctx, session); err != nil {
			return err
		}
	}
	return nil
}

// markDamaged causes a damaged replica in the bucket to be uploaded again. If no node has a
// complete replica, it keeps the remaining objects and logs an error.
func (c *Manager) markDamaged(ctx context.Context, session string) error {
	all, err := c.replicasOf(ctx, session)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, func(o Replica) bool { return o.Node != Archive && o.Complete }) {
		c.archive.log.Error("S3 replica is missing or corrupt and no node has a complete replica", "session", session)
		return nil
	}
	c.archive.log.Warn("S3 replica is missing or corrupt; uploading it again", "session", session)
	if err := c.archive.remove(ctx, recordingPrefix(session)+manifestName); err != nil {
		return err
	}
	if _, err := c.proposer.Propose(ctx, dropReplica{Session: session, Node: Archive}); err != nil {
		return fmt.Errorf("unregister S3 replica: %w", err)
	}
	return nil
}

// purgeIfDeleted deletes the objects of a recording or video if the replicated state has a
// tombstone (a deletion record) for its UUID.
func (c *Manager) purgeIfDeleted(ctx context.Context, uuid string) error {
	deleted, err := c.isDeleted(ctx, uuid)
	if err != nil || !deleted {
		return err
	}
	return c.deleteFromBucket(ctx, uuid)
}

// queueMissingThumbnails queues the replays' thumbnails that the bucket lacks. The map holds the
// newest thumbnail version in the bucket, by video.
func (c *Manager) queueMissingThumbnails(ctx context.Context, thumbnails map[string]int64) error {
	for after := ""; ; {
		batch, err := c.catalog.Recordings(ctx, after, batchSize)
		if err != nil {
			return fmt.Errorf("list recordings: %w", err)
		}
		if len(batch) == 0 {
			return nil
		}
		after = batch[len(batch)-1].Session
		for i := range batch {
			s, err := c.catalog.Session(ctx, batch[i].Session)
			if err != nil || s.Replay == "" {
				continue
			}
			v, err := c.catalog.Video(ctx, s.Replay)
			if err != nil || v.Poster < 1 || thumbnails[v.UUID] >= v.Poster {
				continue
			}
			for _, size := range thumbnailSizes {
				// Poster fetches the thumbnail from another node if necessary.
				if _, err := c.Poster(v.UUID, v.Poster, size); err == nil {
					c.archive.pendingThumbnails[thumbnail{v.UUID, v.Poster, ""}] = true
				}
			}
		}
	}
}

// parseThumbnail parses a thumbnail's object name.
func parseThumbnail(name string) (p thumbnail, ok bool) {
	dir, file := path.Split(name)
	video := path.Base(dir)
	number, rest, ok := strings.Cut(file, "-")
	version, err := strconv.ParseInt(number, 10, 64)
	p = thumbnail{video, version, blob.PosterSize(strings.TrimSuffix(rest, ".jpg"))}
	return p, ok && err == nil && version > 0 && p.name() == name
}

func encodeManifest(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode manifest: %w", err)
	}
	return b, nil
}
