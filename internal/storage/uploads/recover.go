package uploads

import (
	"context"
	"errors"
	"time"

	"shoal/internal/catalog"
)

// recoverFile performs the next step for an untracked file: the catalog has neither its video nor
// a record of its deletion, as after the restore of an older backup. The file is converted and
// then deleted. That leaves a recording without a video, which package lifecycle recovers as a
// private video.
func (u *Uploads) recoverFile(ctx context.Context, f *file, l lane, meta *Metadata) error {
	u.mu.Lock()
	f.untracked = true
	u.mu.Unlock()
	meta.User = 0 // the ID may now be another user's, whose quota does not apply
	if meta.Film == nil {
		// The file is not converted yet. The catalog is checked again before its next step, in case
		// this node's catalog was only out of date.
		return u.probeOrConvert(ctx, f, l, meta)
	}
	u.discard(f)
	return nil
}

// isDeleted reports whether an upload's video is known to have been deleted.
func (u *Uploads) isDeleted(ctx context.Context, upload *catalog.NewUpload) bool {
	// Ask IsUntracked before looking up the video. In the other order, a video that reaches this
	// node between the two reads would be missing first and tracked afterwards, and so look deleted.
	untracked, err := u.Lifecycle.IsUntracked(ctx, upload.Session)
	if err != nil {
		return false
	}
	if untracked {
		return false
	}
	_, err = u.Catalog.Video(ctx, upload.UUID)
	return errors.Is(err, catalog.ErrNotFound)
}

// removeDeleted removes the files that were kept for a retry but whose video has been deleted. It
// queues a failed, untracked file once more, because there is no video on which a user could
// request the retry.
func (u *Uploads) removeDeleted(ctx context.Context) error {
	u.mu.Lock()
	failed := map[*file]catalog.NewUpload{}
	for _, f := range u.failedFiles() {
		failed[f] = f.Video
	}
	u.mu.Unlock()
	for f, upload := range failed {
		switch untracked, err := u.Lifecycle.IsUntracked(ctx, upload.Session); {
		case err != nil:
			return err
		case untracked:
			u.mu.Lock()
			// f.untracked is set by the first attempt at recovery, so there is only one retry.
			if !f.untracked {
				f.Failed, f.lane = time.Time{}, laneUnprobed
			}
			u.mu.Unlock()
			u.wakeUp()
		case u.isDeleted(ctx, &upload):
			u.discard(f)
		}
	}
	return nil
}

// rebuildMetadata replaces a file's damaged metadata with what the catalog knows. If the catalog
// assigns the upload to another node, the file becomes a replica.
func (u *Uploads) rebuildMetadata(ctx context.Context, f *file, meta Metadata) error {
	id := meta.Video.UUID
	upload, err := u.Catalog.Upload(ctx, id)
	if errors.Is(err, catalog.ErrNotFound) {
		// The catalog does not know the upload. Use its ID as the session, and keep it on this node.
		upload = catalog.Upload{Session: id, Node: u.Self}
	} else if err != nil {
		return err
	}
	meta.Video.Name, meta.Video.Session, meta.Video.Node = "Upload", upload.Session, upload.Node
	u.mu.Lock()
	if upload.Node != u.Self {
		meta.Of, u.replicas[id] = upload.Node, f
		delete(u.files, id)
	}
	f.Metadata = meta
	u.mu.Unlock()
	return saveMetadata(f.path, &meta)
}
