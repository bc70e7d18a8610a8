package replica

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/catalog"
	"shoal/internal/storage/blob"
)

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
	newestThumbnails := map[string]int64{} // the highest version in the bucket, by video
	err = a.list(ctx, postersPrefix, func(name string, _ int64) error {
		if thumb, ok := parseThumbnail(name); ok {
			newestThumbnails[thumb.video] = max(newestThumbnails[thumb.video], thumb.version)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := m.reconcileBucket(ctx, stored); err != nil {
		return err
	}
	// deleteFromBucket does nothing unless the video's deletion is recorded.
	for video := range newestThumbnails {
		if err := m.deleteFromBucket(ctx, video); err != nil {
			return err
		}
	}
	if err := m.removeKeptVersions(ctx, newestThumbnails); err != nil {
		return err
	}
	if err := m.queueMissingThumbnails(ctx, newestThumbnails); err != nil {
		return err
	}
	a.lastAudit = m.now()
	// Make the next applyBucketDeletions handle all deletions from the time latest on.
	a.deletedUpTo, a.deletedAtCursor, a.deletionsIndex = latest, map[string]bool{}, 0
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

// reconcileBucket compares the bucket's replicas that the replicated state lists ("registered") with
// the objects that the bucket actually stores. It handles damaged replicas, removes the objects of
// deleted recordings, and collects the unregistered recordings for recoverUnregistered.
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
			m.queueThumbnailIfMissing(ctx, batch[i].Session, thumbnails)
		}
	}
}

// queueThumbnailIfMissing does the work of queueMissingThumbnails for one session's replay. After an
// error it queues nothing, and the next audit tries again.
func (m *Manager) queueThumbnailIfMissing(ctx context.Context, session string, thumbnails map[string]int64) {
	s, err := m.catalog.Session(ctx, session)
	if err != nil {
		return
	}
	if s.Replay == "" {
		return
	}
	v, err := m.catalog.Video(ctx, s.Replay)
	if err != nil {
		return
	}
	// v.Poster is the version of the video's thumbnail, counted from 1.
	if v.Poster < 1 || thumbnails[v.UUID] >= v.Poster {
		return
	}
	for _, size := range thumbnailSizes {
		// Poster fetches the thumbnail from another node if necessary.
		if _, err := m.Poster(v.UUID, v.Poster, size); err == nil {
			m.archive.pendingThumbnails[thumbnail{v.UUID, v.Poster, ""}] = true // in all sizes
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
