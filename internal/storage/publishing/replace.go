package publishing

import (
	"context"
	"errors"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// This file replaces a video's copy on another server with a new upload. A "transfer" is the record
// of one upload and the resulting copy. During a replacement, videoCopy.Replaced is the old transfer,
// and the embedded one is the new. Replaced.Confirmed means that the old copy has been hidden.

// replace has the video uploaded again. The old copy stays until the new one works, unless keepOld is false.
func (c *videoCopy) replace(keepOld bool) {
	// Discard the current transfer instead of keeping it if it is unfinished or already being removed,
	// or if an older copy is being kept.
	if !keepOld || c.Ref.ID == "" || c.Discard || c.isReplacing() {
		c.Discard = c.transfer.hasBegun()
		return
	}
	c.Replaced, c.transfer = c.transfer, transfer{}
	c.Replaced.Confirmed, c.Replaced.Retry = false, false
}

func (c *videoCopy) isReplacing() bool { return c.Replaced.Ref.ID != "" }

// revert gives up a replacement.
func (c *videoCopy) revert() {
	c.transfer, c.Replaced = c.Replaced, transfer{}
	c.Confirmed = false // it meant that the old copy was hidden, which must now be undone
	// Kept is the privacy of a copy whose video was deleted to free space. The old copy must be
	// private if it shows something that was trimmed away.
	if c.Kept != 0 && c.RemovedPart {
		c.Kept = catalog.Private
	}
}

// nextReplacingStep returns the next step of an item that has an old copy, given that of its new one.
func (it *item) nextReplacingStep(next step) step {
	newCopyWorks := it.isUploaded() && (it.Playable || it.to.Kind != kindPeerTube)
	isNewCopyDone := newCopyWorks && (next == stepNone || next == stepForget)
	isOldCopyHidden := it.Replaced.Confirmed // see hideOld
	switch {
	case next == stepAdopt, next.removes(), next == stepRestrict: // these come before any work on the old copy
		return next
	case it.Excluded, it.isDeleted(), isNewCopyDone:
		return stepRemoveOld
	case !isOldCopyHidden && !newCopyWorks:
		return stepHideOld
	case !it.transfer.hasBegun() && !it.isWanted() && !it.isUnmatched():
		return stepRevert
	case !it.transfer.hasBegun() && it.to.Kind == kindWebDAV && it.source.hasRemovedPartOf(&it.Replaced):
		// The old copy shows something that was trimmed away, and even a hidden file can be found by
		// listing the folder. Make it the current copy again, so that nextUploadedStep removes it.
		return stepRevert
	}
	return next
}

// uploadKey returns the key that identifies an upload (remote.Video.Key), normally the digest of its
// media. A replacement with the same media gets another key, so that the server does not take the old
// copy for the new one.
func (it *item) uploadKey() string {
	if it.isReplacing() && it.Replaced.Media == it.source.media {
		return digest(it.source.media, it.Replaced.Ref.ID)
	}
	return it.source.media
}

// uploadAgain replaces a copy that is unusable or incomplete.
func (q *Queue) uploadAgain(ctx context.Context, it *item) error {
	if err := q.checkReadable(ctx, it, reasonMedia); err != nil {
		return err
	}
	keepOld := q.Store.canKeepOld(ctx)
	return q.save(ctx, it, func(c *videoCopy) { c.replace(keepOld) })
}

func (q *Queue) hideOld(ctx context.Context, it *item) error {
	if it.to.Kind == kindWebDAV {
		return q.hide(ctx, it, func(c *videoCopy) *transfer { return &c.Replaced })
	}
	err := q.account(it.to).Restrict(ctx, it.Replaced.Ref, catalog.Private)
	if err != nil && !errors.Is(err, remote.ErrGone) {
		return err
	}
	// Take the old copy out of its playlist, but continue if the server refuses that.
	if _, err := splitRefusal(q.removeEntry(ctx, it, &it.Replaced)); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		c.Replaced.Privacy, c.Replaced.Confirmed = catalog.Private, true
		c.Replaced.forgetEntry()
	})
}

func (q *Queue) removeOld(ctx context.Context, it *item) error {
	if err := q.erase(ctx, it, &it.Replaced); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Replaced = transfer{} })
}
