package publishing

import (
	"cmp"
	"context"
	"errors"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// remove deletes an item's copy from the server. If the local recording is unreadable, the copy may
// be the only one, so it is first saved as a local video.
func (q *Queue) remove(ctx context.Context, it *item) error {
	if it.Upload.Overwrites != "" { // an unfinished upload is to overwrite an existing copy
		return q.abortOverwrite(ctx, it)
	}
	err := q.checkOriginal(ctx, it)
	if remote.ReasonOf(err) == reasonOnlyCopy {
		err = q.secureOnlyCopy(ctx, it)
	}
	if err != nil {
		return err
	}
	// Record the decision before sending the request. The copy may be gone even if the reply is
	// lost, so the removal must then be completed whatever else changes.
	if err := q.save(ctx, it, func(c *videoCopy) { c.Discard = true }); err != nil {
		return err
	}
	if err := q.erase(ctx, it, &it.transfer); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Discard, c.transfer = false, transfer{Retrieved: c.Retrieved} })
}

// erase deletes all that the server may have of a transfer.
func (q *Queue) erase(ctx context.Context, it *item, t *transfer) error {
	server := q.server(it.to)
	if t.hasUpload() { // the upload is unfinished
		return server.Cancel(ctx, t.Upload)
	}
	// On WebDAV, the copy may also have moved to a new name or to its hiding place.
	for _, ref := range []remote.Ref{t.Ref, t.Renamed, t.Hidden} {
		if ref.ID == "" {
			continue
		}
		if err := server.Delete(ctx, ref); err != nil {
			return err
		}
	}
	// Ignore a refusal to remove the playlist entry. The video is gone, so that entry is empty.
	_, err := splitRefusal(q.removeEntry(ctx, it, t))
	return err
}

// checkOriginal fails with reasonOnlyCopy if the local recording is unreadable, because removing
// the copy would then destroy the last version of the video. The check is skipped if the removal is
// already decided (Discard), if there is no finished copy, or if a person has deleted the video. It
// is not skipped for a restricted video, because restoring a backup restricts the videos whose
// media is gone.
func (q *Queue) checkOriginal(ctx context.Context, it *item) error {
	if it.Discard || it.Ref.ID == "" || it.isDeleted() {
		return nil
	}
	return q.checkReadable(ctx, it, reasonOnlyCopy)
}

// checkReadable fails with the given reason if an item's recording cannot be read.
func (q *Queue) checkReadable(ctx context.Context, it *item, reason remote.Reason) error {
	v, err := q.Catalog.Video(ctx, it.uuid)
	if catalog.IgnoreNotFound(err) != nil {
		return err
	}
	if err != nil { // the video no longer exists
		return &remote.Error{Reason: reason}
	}
	if !q.isReadable(ctx, &v) {
		return &remote.Error{Reason: reason}
	}
	return nil
}

// secureOnlyCopy handles a withdrawn copy on WebDAV that may be the only one. It first hides the
// copy. Whoever can list the folder still finds it, so later calls download it as a private local
// video. If that fails, they seal it, which means to encrypt it on the server. It returns why the
// removal waits, or nil once the copy may be erased.
func (q *Queue) secureOnlyCopy(ctx context.Context, it *item) error {
	waiting := &remote.Error{Reason: reasonOnlyCopy}
	err := q.hide(ctx, it, (*videoCopy).current)
	switch {
	case err == nil:
	case remote.StatusOf(err) != 0 && !concernsAccount(err):
		// The server has answered, but will not move the copy. Go on to download it anyway.
		waiting.Detail = detailOf(err)
	default:
		return err
	}
	// The download may take hours, so only request it here. The queue then runs it as stepRetrieve.
	if !it.Retrieving {
		err := q.save(ctx, it, func(c *videoCopy) { c.Retrieving = true })
		return cmp.Or[error](err, waiting)
	}
	isSavedLocally, err := q.retrieve(ctx, it)
	if isSavedLocally || concernsAccount(err) {
		return err
	}
	if err == nil {
		return waiting // the local video is not ready yet
	}
	waiting.Detail = "The copy could not be saved here: " + detailOf(err)
	err = q.seal(ctx, it)
	if concernsAccount(err) {
		return err
	}
	if err != nil {
		waiting.Detail += "; it could not be encrypted either: " + detailOf(err)
	}
	return waiting
}

// concernsAccount reports whether an error holds up all of a destination's tasks.
func concernsAccount(err error) bool {
	reason := remote.ReasonOf(err)
	return reason == remote.LoginNeeded || reason == remote.RateLimited
}

func detailOf(err error) string {
	if failure, ok := errors.AsType[*remote.Error](err); ok && failure.Detail != "" {
		return failure.Detail
	}
	return err.Error()
}

// hide moves one of an item's copies on WebDAV to where no link leads. transferOf selects the
// current copy or the replaced one. The new place is saved in Hidden before the move, so that an
// interrupted move cannot lose the copy. Confirmed is set once the move is done.
func (q *Queue) hide(ctx context.Context, it *item, transferOf func(*videoCopy) *transfer) error {
	folder, t := q.folder(it.to), transferOf(&it.videoCopy)
	if t.Confirmed {
		return nil
	}
	// An interrupted renaming may have left the copy at neither of its two places.
	if err := q.rename(ctx, it, transferOf); err != nil {
		return err
	}
	if t.Hidden.ID == "" {
		place := folder.HidingPlace(t.Ref)
		if err := q.save(ctx, it, func(c *videoCopy) { transferOf(c).Hidden = place }); err != nil {
			return err
		}
	}
	if err := folder.Move(ctx, t.Ref, t.Hidden); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { transferOf(c).Confirmed = true })
}

// unhide undoes hide.
func (q *Queue) unhide(ctx context.Context, it *item) error {
	if err := q.save(ctx, it, func(c *videoCopy) { c.Confirmed, c.Retrieving = false, false }); err != nil {
		return err
	}
	if err := q.folder(it.to).Move(ctx, it.Hidden, it.Ref); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Hidden, c.SkipBoards = remote.Ref{}, false })
}
