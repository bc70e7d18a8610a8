package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
)

// deletionInterval is the interval at which deletions are processed during a long upload.
const deletionInterval = 10 * time.Second

// uploadRecording uploads the runs that the bucket lacks and registers its replica. This node must
// have a complete replica.
func (m *Manager) uploadRecording(ctx context.Context, session string) error {
	if m.store.IsGrowing(session) {
		return lifecycle.ErrInProgress
	}
	local, err := m.listings(session)
	if err == nil && len(local) == 0 {
		err = errLocal
	}
	if err != nil {
		return fmt.Errorf("read recording %s: %w", session, err)
	}
	remote, err := m.loadManifest(ctx, session, local)
	if err != nil {
		return err
	}
	if err := m.putChanges(ctx, session, local, remote); err != nil {
		return err
	}
	current, err := m.listings(session)
	if err != nil {
		return errors.Join(fmt.Errorf("recording %s changed during upload to S3", session), err)
	}
	if !slices.Equal(outlineOf(current), outlineOf(local)) {
		return fmt.Errorf("recording %s changed during upload to S3", session)
	}
	// The bucket now has every run of the local replica, which is complete, so its replica is Whole.
	register := putReplica{Session: session, Node: ArchiveNodeID, Bytes: recording.SummaryOf(local).Bytes, Whole: true}
	if _, err := m.proposer.Propose(ctx, register); err != nil {
		if errors.Is(err, ErrGone) { // the recording was deleted during the upload
			return m.deleteFromBucket(ctx, session)
		}
		return fmt.Errorf("register S3 replica of recording %s: %w", session, err)
	}
	m.archive.metrics.put.Inc()
	return nil
}

// putChanges uploads the local runs that the bucket's manifest lacks. If the runs differ, it then
// replaces that manifest. A run is a file of consecutive segments, and the manifest lists the runs.
func (m *Manager) putChanges(ctx context.Context, session string, local []recording.Listing, remote *manifest) (err error) {
	next := &manifest{Version: 1, Session: session, Block: blockSize}
	changed := len(remote.Runs) != len(local)
	for i := range local {
		// The outline (name, segment count and checksum) shows whether the bucket has this exact run.
		outline := outlineOf(local[i : i+1])[0]
		entry := remote.find(outline)
		if entry == nil {
			changed = true
			if entry, err = m.putRun(ctx, session, outline, &local[i]); err != nil {
				return err
			}
		}
		next.Runs = append(next.Runs, *entry)
	}
	if !changed {
		return nil
	}
	if rec, err := m.store.Open(session); err == nil {
		next.Hashes = rec.FillHashCache(ctx)
		if err := m.putSampleCaches(ctx, session, rec); err != nil {
			return err
		}
	}
	return m.commitManifest(ctx, remote, next)
}

// loadManifest returns the recording's manifest from the bucket. If the bucket has segments that
// this node lacks, loadManifest marks the local replica as incomplete and fails. The local replica
// is then completed from the bucket before any object in the bucket is replaced.
func (m *Manager) loadManifest(ctx context.Context, session string, local []recording.Listing) (*manifest, error) {
	s := &bucketSource{ctx: ctx, archive: m.archive}
	remote, err := s.listings(session, local)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, errBadResponse), errors.Is(err, recording.ErrDamaged):
		return &manifest{}, nil // upload everything again
	case err != nil:
		return nil, err
	}
	if merge := recording.PlanMerge(local, m.withoutDeleted(session, remote)); !merge.Empty() {
		_, err := m.proposer.Propose(ctx, putReplica{Session: session, Node: m.self, Bytes: recording.SummaryOf(local).Bytes, Whole: false})
		return nil, errors.Join(fmt.Errorf("S3 replica of recording %s has segments that are missing locally", session), err)
	}
	return s.cached, nil // the manifest that listings has downloaded
}

// commitManifest uploads the manifest and deletes the runs that it no longer lists.
func (m *Manager) commitManifest(ctx context.Context, previous, next *manifest) error {
	b, err := encodeManifest(next)
	if len(b) > maxManifest {
		next.Hashes = nil // they are only a cache, which readers can compute from the media
		b, err = encodeManifest(next)
	}
	if err != nil {
		return err
	}
	if err := m.archive.put(ctx, recordingPrefix(next.Session)+manifestName, b); err != nil {
		return err
	}
	// The manifest now lists these runs, so putMedia need no longer remember them for a retry.
	for i := range next.Runs {
		delete(m.archive.uploaded, mediaObject(next.Session, next.Runs[i].Run))
	}
	for i := range previous.Runs {
		run := previous.Runs[i].Run
		if _, ok := next.findRun(run); ok {
			continue
		}
		mediaErr := m.archive.remove(ctx, mediaObject(next.Session, run))
		indexErr := m.archive.remove(ctx, indexObject(next.Session, run))
		if err := errors.Join(mediaErr, indexErr); err != nil {
			return err
		}
	}
	return nil
}

// putRun uploads a run's media file and then its index.
func (m *Manager) putRun(ctx context.Context, session string, outline runOutline, listing *recording.Listing) (*manifestRun, error) {
	rec, err := m.store.Open(session)
	if err != nil {
		return nil, err
	}
	run, ok := rec.Run(outline.Run)
	if !ok {
		return nil, fmt.Errorf("run %s of recording %s: %w", outline.Run, session, errLocal)
	}
	f, err := rec.File(run)
	if err != nil {
		return nil, errors.Join(errLocal, err)
	}
	defer f.Close()
	entry, err := checksumRun(outline, f, listing.Bytes())
	if err != nil {
		return nil, err
	}
	lastCheck := m.now()
	// Besides limiting the rate, throttle applies deletions during a long upload, and aborts the
	// upload if this recording has been deleted.
	throttle := func(ctx context.Context, n int) error {
		if now := m.now(); now.Sub(lastCheck) >= deletionInterval {
			lastCheck = now
			if err := m.checkDeletions(ctx, session); err != nil {
				return err
			}
		}
		return m.paceUpload(ctx, n)
	}
	if err := m.archive.putMedia(ctx, mediaObject(session, outline.Run), outline, f, entry.Bytes, throttle); err != nil {
		return nil, err
	}
	index, err := listing.Append(nil)
	if err != nil {
		return nil, err
	}
	return &entry, m.archive.put(ctx, indexObject(session, outline.Run), index)
}

// checkDeletions applies new deletions to the bucket. It returns ErrGone if the recording that is being
// uploaded was deleted, or if that cannot be determined.
func (m *Manager) checkDeletions(ctx context.Context, session string) error {
	if err := m.applyBucketDeletions(ctx); err != nil {
		return err
	}
	deleted, err := m.isDeleted(ctx, session)
	if err != nil {
		return errors.Join(ErrGone, err)
	}
	if deleted {
		return ErrGone
	}
	return nil
}

// paceUpload waits until n more bytes may be sent to the bucket.
func (m *Manager) paceUpload(ctx context.Context, n int) error {
	if err := m.uplink.Wait(ctx, n); err != nil {
		return err
	}
	return m.archive.limiter.wait(ctx, n)
}

// putMedia uploads a run's media, unless an earlier attempt already uploaded it and failed only
// afterwards.
func (a *archive) putMedia(
	ctx context.Context,
	name string,
	outline runOutline,
	source io.ReaderAt,
	size int64,
	throttle func(context.Context, int) error,
) error {
	if a.uploaded[name] == outline {
		// This process has uploaded the same run before. Skip the upload if the object is still
		// there with the right size.
		found := false
		err := a.list(ctx, name, func(listed string, n int64) error {
			found = found || listed == name && n == size
			return nil
		})
		if err != nil {
			return err
		}
		if found {
			return nil
		}
	}
	err := a.do(ctx, opWrite, func(ctx context.Context) error { return a.bucket.Put(ctx, name, source, size, throttle) })
	if err == nil {
		a.uploaded[name] = outline
	}
	return err
}

// uploadThumbnail uploads the sizes of a thumbnail that the bucket lacks, and deletes all but the
// two newest versions of the video's thumbnail.
func (m *Manager) uploadThumbnail(ctx context.Context, thumb thumbnail) error {
	deleted, err := m.isDeleted(ctx, thumb.video)
	if err != nil {
		return err
	}
	if deleted {
		return nil
	}
	stored := map[string]int64{} // the sizes in bytes of the video's objects, by name
	err = m.archive.list(ctx, postersPrefix+thumb.video+"/", func(name string, size int64) error {
		stored[name] = size
		return nil
	})
	if err != nil {
		return err
	}
	for _, thumb.size = range thumbnailSizes {
		path, err := m.store.Poster(thumb.video, thumb.version, thumb.size)
		if errors.Is(err, blob.ErrNotFound) {
			continue // replaced by a newer version
		}
		if err != nil {
			return err
		}
		jpeg, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if size, ok := stored[thumb.name()]; ok && size == int64(len(jpeg)) {
			continue
		}
		if err := m.archive.put(ctx, thumb.name(), jpeg); err != nil {
			return err
		}
		stored[thumb.name()] = int64(len(jpeg))
	}
	return m.pruneThumbnails(ctx, thumb.video, stored)
}

// pruneThumbnails deletes all but the two newest versions of a video's thumbnail from the bucket.
func (m *Manager) pruneThumbnails(ctx context.Context, video string, stored map[string]int64) error {
	var versions []int64
	for name := range stored {
		if thumb, ok := parseThumbnail(name); ok && !slices.Contains(versions, thumb.version) {
			versions = append(versions, thumb.version)
		}
	}
	slices.Sort(versions)
	for _, version := range versions[:max(0, len(versions)-2)] {
		// Without a size and the extension, the name is a prefix that matches all sizes of the
		// version.
		name := (thumbnail{video, version, ""}).name()
		if err := m.archive.remove(ctx, strings.TrimSuffix(name, ".jpg")); err != nil {
			return err
		}
	}
	return nil
}
