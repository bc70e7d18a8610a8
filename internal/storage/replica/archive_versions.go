package replica

import (
	"context"
	"errors"
	"path"

	"shoal/internal/storage/objects"
)

// removeKeptVersions retries this cluster's deletions that only hid their objects in a versioned
// bucket, because of a missing permission or Object Lock. If someone else has deleted an object,
// its old versions are kept, because they may be the last copy. The map holds the newest thumbnail
// version in the bucket, by video.
func (m *Manager) removeKeptVersions(ctx context.Context, newestThumbnails map[string]int64) error {
	a := m.archive
	uuids := map[string]bool{}
	var replaced []string
	note := func(name string) {
		thumb, isThumbnail := parseThumbnail(name)
		if isThumbnail && thumb.version < newestThumbnails[thumb.video] {
			replaced = append(replaced, name)
		} else {
			uuids[path.Base(path.Dir(name))] = true
		}
	}
	for _, prefix := range []string{recordingsPrefix, postersPrefix, samplesPrefix} {
		// This bypasses the backoff, so that a server that cannot list versions still gets uploads.
		err := a.bucket.ListHidden(ctx, prefix, note)
		if err != nil && !errors.Is(err, objects.ErrVersionsKept) && ctx.Err() == nil {
			a.log.Warn("failed to list old S3 versions; retrying daily", "error", err)
		}
	}
	for _, name := range replaced {
		if err := a.remove(ctx, name); err != nil {
			return err
		}
	}
	for uuid := range uuids {
		if err := m.deleteFromBucket(ctx, uuid); err != nil {
			return err
		}
	}
	return nil
}
