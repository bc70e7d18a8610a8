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
	"shoal/internal/storage/recording"
)

// deletionInterval is the interval at which deletions are processed during a long upload.
const deletionInterval = 10 * time.Second

// uploadRecording uploads the runs that the bucket lacks and registers its replica. This node must
// have a complete replica.
func (c *Manager) uploadRecording(ctx context.Context, session string) error {
	if c.store.IsGrowing(session) {
		return errInProgress
	}
	local, err := c.listings(session)
	if err == nil && len(local) == 0 {
		err = errLocal
	}
	if err != nil {
		return fmt.Errorf("read recording %s: %w", session, err)
	}
	remote, err := c.loadManifest(ctx, session, local)
	if err != nil {
		return err
	}
	next := &manifest{Version: 1, Session: session, Block: blockSize}
	changed := len(remote.Runs) != len(local)
	for i := range local {
		o := outlineOf(local[i : i+1])[0]
		r := remote.find(o)
		if r == nil {
			changed = true
			if r, err = c.putRun(ctx, session, o, &local[i]); err != nil {
				return err
			}
		}
		next.Runs = append(next.Runs, *r)
	}
	if changed {
		if rec, err := c.store.Open(session); err == nil {
			next.Hashes = rec.FillHashCache(ctx)
		}
		if err := c.commitManifest(ctx, remote, next); err != nil {
			return err
		}
	}
	current, err := c.listings(session)
	if err != nil || !slices.Equal(outlineOf(current), outlineOf(local)) {
		return errors.Join(fmt.Errorf("recording %s changed during upload to S3", session), err)
	}
	if _, err := c.proposer.Propose(ctx, putReplica{session, Archive, recording.SummaryOf(local).Bytes, true}); err != nil {
		if errors.Is(err, ErrGone) {
			return c.archive.remove(ctx, recordingPrefix(session))
		}
		return fmt.Errorf("register S3 replica of recording %s: %w", session, err)
	}
	c.archive.metrics.put.Inc()
	return nil
}

// loadManifest returns the recording's manifest from the bucket. If the bucket has segments that
// this node lacks, loadManifest marks the local replica as incomplete and fails. The local replica
// is then completed from the bucket before any object in the bucket is replaced.
func (c *Manager) loadManifest(ctx context.Context, session string, local []recording.Listing) (*manifest, error) {
	s := &bucketSource{ctx: ctx, archive: c.archive}
	remote, err := s.listings(session, local)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, errBadResponse), errors.Is(err, recording.ErrDamaged):
		return &manifest{}, nil // upload everything again
	case err != nil:
		return nil, err
	}
	if m := recording.PlanMerge(local, remote); !m.Empty() {
		_, err := c.proposer.Propose(ctx, putReplica{session, c.self, recording.SummaryOf(local).Bytes, false})
		return nil, errors.Join(fmt.Errorf("S3 replica of recording %s has segments that are missing locally", session), err)
	}
	return s.cached, nil
}

// commitManifest uploads the manifest and deletes the runs that it no longer lists.
func (c *Manager) commitManifest(ctx context.Context, before, next *manifest) error {
	b, err := encodeManifest(next)
	if len(b) > maxManifest {
		next.Hashes = nil
		b, err = encodeManifest(next)
	}
	if err != nil {
		return err
	}
	if err := c.archive.put(ctx, recordingPrefix(next.Session)+manifestName, b); err != nil {
		return err
	}
	for i := range next.Runs {
		delete(c.archive.uploaded, mediaObject(next.Session, next.Runs[i].Run))
	}
	for i := range before.Runs {
		run := before.Runs[i].Run
		if _, ok := next.findRun(run); ok {
			continue
		}
		if err := errors.Join(c.archive.remove(ctx, mediaObject(next.Session, run)), c.archive.remove(ctx, indexObject(next.Session, run))); err != nil {
			return err
		}
	}
	return nil
}

// putRun uploads a run's media file and then its index.
func (c *Manager) putRun(ctx context.Context, session string, o runOutline, l *recording.Listing) (*manifestRun, error) {
	rec, err := c.store.Open(session)
	if err != nil {
		return nil, err
	}
	run, ok := rec.Run(o.Run)
	if !ok {
		return nil, fmt.Errorf("run %s of recording %s: %w", o.Run, session, errLocal)
	}
	f, err := rec.File(run)
	if err != nil {
		return nil, errors.Join(errLocal, err)
	}
	defer f.Close()
	r, err := checksumRun(o, f, l.Bytes())
	if err != nil {
		return nil, err
	}
	lastCheck := c.now()
	throttle := func(ctx context.Context, n int) error {
		if now := c.now(); now.Sub(lastCheck) >= deletionInterval {
			lastCheck = now
			if err := c.applyBucketDeletions(ctx); err != nil {
				return err
			}
			if deleted, err := c.isDeleted(ctx, session); deleted || err != nil {
				return errors.Join(ErrGone, err)
			}
		}
		return c.archive.limiter.wait(ctx, n)
	}
	if err := c.archive.putMedia(ctx, mediaObject(session, o.Run), o, f, r.Bytes, throttle); err != nil {
		return nil, err
	}
	index, err := l.Append(nil)
	if err != nil {
		return nil, err
	}
	return &r, c.archive.put(ctx, indexObject(session, o.Run), index)
}

// putMedia uploads a run's media, unless an earlier attempt already uploaded it and failed only
// afterwards.
func (a *archive) putMedia(ctx context.Context, name string, o runOutline, from io.ReaderAt, size int64, throttle func(context.Context, int) error) error {
	if a.uploaded[name] == o {
		found := false
		err := a.list(ctx, name, func(listed string, n int64) error {
			found = found || listed == name && n == size
			return nil
		})
		if err != nil || found {
			return err
		}
	}
	err := a.do(ctx, opWrite, func(ctx context.Context) error { return a.bucket.Put(ctx, name, from, size, throttle) })
	if err == nil {
		a.uploaded[name] = o
	}
	return err
}

// uploadThumbnail uploads the sizes of a thumbnail that the bucket lacks, and deletes all but the
// two newest versions of the video's thumbnail.
func (c *Manager) uploadThumbnail(ctx context.Context, p thumbnail) error {
	if deleted, err := c.isDeleted(ctx, p.video); deleted || err != nil {
		return err
	}
	stored := map[string]int64{}
	err := c.archive.list(ctx, postersPrefix+p.video+"/", func(name string, size int64) error {
		stored[name] = size
		return nil
	})
	if err != nil {
		return err
	}
	for _, p.size = range thumbnailSizes {
		path, err := c.store.Poster(p.video, p.version, p.size)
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
		if size, ok := stored[p.name()]; ok && size == int64(len(jpeg)) {
			continue
		}
		if err := c.archive.put(ctx, p.name(), jpeg); err != nil {
			return err
		}
		stored[p.name()] = int64(len(jpeg))
	}
	return c.pruneThumbnails(ctx, p.video, stored)
}

// pruneThumbnails deletes all but the two newest versions of a video's thumbnail from the bucket.
func (c *Manager) pruneThumbnails(ctx context.Context, video string, stored map[string]int64) error {
	var versions []int64
	for name := range stored {
		if p, ok := parseThumbnail(name); ok && !slices.Contains(versions, p.version) {
			versions = append(versions, p.version)
		}
	}
	slices.Sort(versions)
	for _, version := range versions[:max(0, len(versions)-2)] {
		name := (thumbnail{video, version, ""}).name()
		if err := c.archive.remove(ctx, strings.TrimSuffix(name, ".jpg")); err != nil {
			return err
		}
	}
	return nil
}
