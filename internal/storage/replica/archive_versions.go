package replica

import (
	"context"
	"errors"
	"path"

	"shoal/internal/storage/objects"
)

// removeKeptVersions retries this cluster's deletions that only hid their objects in a versioned
// bucket, because of a missing permission or Object Lock. newestThumbnails holds the newest
// thumbnail version in the bucket, by video.
//
// The bucket's list of hidden objects also has those that someone else has deleted. Their old
// versions may be the last copy. They stay, because deleteFromBucket removes nothing unless this
// cluster has recorded the deletion. A thumbnail that a newer one has replaced needs no such record.
func (m *Manager) removeKeptVersions(ctx context.Context, newestThumbnails map[string]int64) error {
	a := m.archive
	hiddenOwners := map[string]bool{} // UUIDs of the recordings and videos that have hidden objects
	var replacedThumbnails []string
	collectHidden := func(name string) {
		thumb, isThumbnail := parseThumbnail(name)
		if isThumbnail && thumb.version < newestThumbnails[thumb.video] {
			replacedThumbnails = append(replacedThumbnails, name)
		} else {
			// An object is named <prefix>/<UUID of a recording or video>/<file>.
			hiddenOwners[path.Base(path.Dir(name))] = true
		}
	}
	for _, prefix := range []string{recordingsPrefix, postersPrefix, samplesPrefix} {
		// Call the bucket directly. A failure inside archive.do would pause further requests, and a
		// server that cannot list versions must still get uploads.
		err := a.bucket.ListHidden(ctx, prefix, collectHidden)
		if err != nil && !errors.Is(err, objects.ErrVersionsKept) && ctx.Err() == nil {
			a.log.Warn("failed to list old S3 versions; retrying daily", "error", err)
		}
	}
	for _, name := range replacedThumbnails {
		if err := a.remove(ctx, name); err != nil {
			return err
		}
	}
	for uuid := range hiddenOwners {
		if err := m.deleteFromBucket(ctx, uuid); err != nil {
			return err
		}
	}
	return nil
}
