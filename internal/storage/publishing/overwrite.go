package publishing

import (
	"context"
	"errors"

	"shoal/internal/storage/publishing/remote"
)

// A "replacement" uploads a video again, as after a trim. The old copy (videoCopy.Replaced) stays
// until the new one works. Where PeerTube allows it, a replacement "overwrites" the old copy's
// file, and so keeps its link and comments. It begins like any other, by making the old copy
// private. Once the file has arrived, the old copy becomes the current one, and goes through the
// same steps as a new upload.

// canOverwrite reports whether a destination's copies can be overwritten. The answer is no until all
// nodes are upgraded, because Shoal 0.6.0 would mistake such an upload for an ordinary one.
func (q *Queue) canOverwrite(ctx context.Context, d *destination) (bool, error) {
	if d.Kind != kindPeerTube || !q.Cluster.IsUpgraded() {
		return false, nil
	}
	return q.account(d).CanOverwrite(ctx)
}

// begin prepares the upload of an item's file, which overwrites its old copy if that is possible.
func (q *Queue) begin(ctx context.Context, it *item, v *remote.Video, file remote.File) (remote.Upload, error) {
	if !it.isReplacing() {
		return q.server(it.to).Begin(ctx, v, file)
	}
	canOverwrite, err := q.canOverwrite(ctx, it.to)
	if err != nil {
		return remote.Upload{}, err
	}
	if canOverwrite {
		upload, err := q.account(it.to).BeginOverwrite(ctx, it.Replaced.Ref, v, file)
		if !errors.Is(err, remote.ErrGone) {
			return upload, err
		}
		// The old copy has been deleted on the server, so there is nothing to overwrite.
	}
	return q.server(it.to).Begin(ctx, v, file)
}

// finishOverwrite records that the old copy has its new file. It first deletes the old captions,
// which may have words that were trimmed away.
func (q *Queue) finishOverwrite(ctx context.Context, it *item) error {
	account, old := q.account(it.to), it.Replaced
	for _, language := range old.Languages {
		// A refusal is ignored, because another attempt would not change it.
		if _, err := splitRefusal(account.DeleteCaption(ctx, old.Ref, language)); err != nil {
			return err
		}
	}
	return q.save(ctx, it, func(c *videoCopy) {
		c.transfer, c.Replaced = c.arrived(old.Ref), transfer{}
		// Remove the result only if the user has excluded the video. Any other reason for Discard
		// applied to the unfinished upload.
		c.Discard = c.Excluded
	})
}

// abortOverwrite cancels an upload that overwrites the old copy (stepRemove). The upload may have
// finished unnoticed. The old file is then gone, so the new one is recorded as the copy, and later
// steps decide whether to keep it.
func (q *Queue) abortOverwrite(ctx context.Context, it *item) error {
	if err := q.save(ctx, it, func(c *videoCopy) { c.Discard = true }); err != nil {
		return err
	}
	result, err := q.account(it.to).Abort(ctx, it.Upload)
	if err != nil {
		return err
	}
	if result.ID != "" { // the upload had finished
		return q.finishOverwrite(ctx, it)
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Discard, c.transfer = false, transfer{} })
}
