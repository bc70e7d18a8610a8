package publishing

import (
	"context"
	"errors"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/partial"
	"shoal/internal/storage/publishing/remote"
)

// syncCopy does a task's step, if that is still the next one.
func (q *Queue) syncCopy(ctx context.Context, t task) error {
	if err := q.awaitBoards(ctx, t); err != nil {
		return err
	}
	it, err := q.Store.item(ctx, t.to.ID, t.subject)
	if err != nil {
		return err
	}
	if it.nextWork() != t.step {
		return nil
	}
	if t.step.publishes() || t.step == stepDescribe {
		ctx = q.guardCopy(ctx, it, t.step)
	}
	// The steps that do not return here need the copy to exist; see handleCopyError.
	switch t.step {
	case stepRename:
		return q.rename(ctx, it, (*videoCopy).current)
	case stepAdopt:
		return q.Store.adopt(ctx, it)
	case stepRemove, stepRetrieve:
		return q.remove(ctx, it)
	case stepForget:
		return q.forget(ctx, it)
	case stepUpload:
		return q.upload(ctx, t, it)
	case stepHideOld:
		return q.hideOld(ctx, it)
	case stepRemoveOld:
		return q.removeOld(ctx, it)
	case stepRevert:
		return q.save(ctx, it, (*videoCopy).revert)
	case stepComplete:
		return q.complete(ctx, it)
	case stepCompare:
		return q.compare(ctx, it)
	case stepWatchCopy:
		err = q.watchCopy(ctx, it)
	case stepDescribe:
		err = q.describe(ctx, it)
	case stepRestrict, stepReveal:
		err = q.setPrivacy(ctx, it, t.step)
	case stepCheck:
		err = q.check(ctx, it)
	case stepList:
		err = q.list(ctx, it)
	case stepUnlist:
		err = q.unlist(ctx, it)
	}
	return q.handleCopyError(ctx, it, err)
}

// handleCopyError handles the result of a step that needs the copy to exist on the server. Such a
// step may find that the copy is gone or unusable. err may be nil. it.Retry means that the user has
// asked to try again.
func (q *Queue) handleCopyError(ctx context.Context, it *item, err error) error {
	switch {
	case errors.Is(err, remote.ErrGone):
		return q.confirmGone(ctx, it)
	case errors.Is(err, remote.ErrUnusable) && it.Retry:
		return q.uploadAgain(ctx, it)
	case isPending(err) && it.Retry:
		// The copy exists, so the user's retry is done. If Retry stayed set, a later deletion on the
		// server would make confirmGone upload the video again.
		if err := q.save(ctx, it, func(c *videoCopy) { c.Retry = false }); err != nil {
			return err
		}
	}
	return err
}

// isPending reports whether an error means that the server has the copy, and has yet to release it.
func isPending(err error) bool {
	reason := remote.ReasonOf(err)
	return reason == remote.Processing || reason == remote.Moderation
}

// awaitBoards fails while a step that uploads or reveals a video must wait for the boards. A board
// is a venue's node, on which a deletion or restriction of the video may still be queued.
func (q *Queue) awaitBoards(ctx context.Context, t task) error {
	if t.step != stepUpload && t.step != stepReveal {
		return nil
	}
	it, err := q.Store.item(ctx, t.to.ID, t.subject)
	if err != nil {
		return err
	}
	v, err := q.Catalog.Video(ctx, it.uuid)
	if catalog.IgnoreNotFound(err) != nil { // a storage limit may have deleted it
		return err
	}
	return q.Cluster.checkBoards(ctx, &v, it.SkipBoards)
}

// save changes an item's record, unless another leader has moved on to a different transfer.
func (q *Queue) save(ctx context.Context, it *item, change func(*videoCopy)) error {
	var saved videoCopy
	err := update(ctx, q.Store, set{Destination: it.to.ID, Video: it.uuid}, func(c *videoCopy) error {
		if c.Ref != it.Ref || c.Upload != it.Upload || c.Replaced.Ref != it.Replaced.Ref {
			return errConflict
		}
		change(c)
		saved = *c
		return nil
	})
	if err == nil {
		it.videoCopy = saved
	}
	return err
}

func (q *Queue) forget(ctx context.Context, it *item) error {
	return q.save(ctx, it, func(c *videoCopy) {
		if c.Chosen == it.Chosen { // not chosen again meanwhile
			*c = videoCopy{}
		}
	})
}

// confirmGone handles a step that has failed with remote.ErrGone. If the copy really was deleted on
// the server, it schedules a new upload if the user has asked for a retry, or returns to the old
// copy during a replacement. Otherwise it excludes the video, so that the copy does not come back.
func (q *Queue) confirmGone(ctx context.Context, it *item) error {
	err := q.account(it.to).CheckPlayable(ctx, it.Ref)
	if !errors.Is(err, remote.ErrGone) { // something else is missing, such as the channel
		return &remote.Error{Reason: remote.Unexpected, Detail: "HTTP 404 Not Found"}
	}
	// The server keeps an empty entry in the playlist, which only this record knows of.
	if _, err := splitRefusal(q.removeEntry(ctx, it, &it.transfer)); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		switch {
		case c.Retry:
			c.transfer = transfer{}
		case c.isReplacing():
			c.revert()
		default:
			*c = videoCopy{Excluded: true}
		}
	})
}

// video reads what accompanies an item's file, except for the thumbnail.
func (q *Queue) video(ctx context.Context, it *item) (*remote.Video, error) {
	local, err := q.Catalog.Video(ctx, it.uuid)
	if err != nil {
		return nil, err
	}
	settings, err := q.Catalog.Settings(ctx)
	if err != nil {
		return nil, err
	}
	v := &remote.Video{Video: local, Key: it.uploadKey(), Date: local.Original}
	if it.needsNotice() {
		v.Description = partial.WithNotice(v.Description, settings.Language)
	}
	if v.Date.IsZero() {
		v.Date = local.Published
	}
	v.Caption = func(language string) ([]byte, error) { return q.Media.Caption(ctx, &local, language) }
	captions, err := q.Catalog.Captions(ctx, it.uuid)
	for _, c := range captions {
		v.Languages = append(v.Languages, c.Language)
	}
	return v, err
}

// describe sends a video's texts, thumbnail and captions, and deletes the captions that the video
// no longer has. If the server refuses a detail, the refusal is stored and the step counts as done.
func (q *Queue) describe(ctx context.Context, it *item) error {
	// If the replay's end is on an unreachable node, first note that the copy may lack it.
	if it.hasUnrecordedGap() {
		if err := q.recordGap(ctx, it); err != nil {
			return err
		}
	}
	v, err := q.video(ctx, it)
	if err != nil {
		return err
	}
	v.Thumbnail, err = q.Media.Thumbnail(&v.Video)
	if err != nil {
		return err
	}
	server := q.server(it.to)
	for _, language := range it.Languages {
		if slices.Contains(v.Languages, language) {
			continue
		}
		if _, err := splitRefusal(server.DeleteCaption(ctx, it.Ref, language)); err != nil {
			return err
		}
	}
	// Record the languages before sending them, so that their captions can be deleted even if this
	// step is interrupted. Empty Details make the queue repeat the step in that case.
	languages, details := v.Languages, it.source.details
	// After a trim or another change to the media, the video's captions would not fit the copy. Send
	// none then, and record only the languages that the copy still has.
	if it.isOutdated() {
		languages = slices.DeleteFunc(languages, func(l string) bool { return !slices.Contains(it.Languages, l) })
		v.Languages, details = nil, it.source.detailsWithoutCaptions()
	}
	if err := q.save(ctx, it, func(c *videoCopy) { c.Details, c.Languages = "", languages }); err != nil {
		return err
	}
	err = server.Describe(ctx, it.Ref, v)
	if errors.Is(err, remote.ErrUnusable) && it.Retry {
		return err // handleCopyError then uploads the video again
	}
	refusal, err := splitRefusal(err)
	if err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		c.Details, c.Refusal = details, refusal
		if it.to.Kind == kindWebDAV {
			c.Retry = false // on PeerTube, stepCheck clears it later
			c.Renamed = q.folder(it.to).PlaceFor(c.Ref, v.Name)
		} else {
			c.WatchedSince = q.Cluster.Node.Now() // stepWatchCopy checks for a while that it still plays
		}
	})
}

// rename moves one of an item's copies on WebDAV to its Renamed, if that is set. transferOf selects
// the current copy or the replaced one.
func (q *Queue) rename(ctx context.Context, it *item, transferOf func(*videoCopy) *transfer) error {
	t := transferOf(&it.videoCopy)
	place := t.Renamed
	if place.ID == "" {
		return nil
	}
	if err := q.folder(it.to).Rename(ctx, t.Ref, place, t.Languages); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		saved := transferOf(c)
		saved.Ref, saved.Renamed = place, remote.Ref{}
	})
}

// splitRefusal separates a refusal, which is not retried, from other errors.
func splitRefusal(err error) (refusal string, other error) {
	if e, ok := errors.AsType[*remote.Error](err); ok && e.Reason == remote.Refused {
		return e.Detail, nil
	}
	return "", err
}

// setPrivacy does stepRestrict or stepReveal. Before the request, it records the widest audience
// that the copy may then have, in case the reply is lost. On WebDAV, which has no privacy, it moves
// a hidden copy back.
func (q *Queue) setPrivacy(ctx context.Context, it *item, s step) error {
	if it.to.Kind == kindWebDAV {
		return q.unhide(ctx, it)
	}
	privacy, account := it.copyPrivacy(), q.account(it.to)
	// A restriction only narrows the audience, so the old privacy is the widest. Revealing widens
	// it, and must wait until the server has processed the video, unless the copy stays private.
	send, widest := account.SetPrivacy, privacy
	if s == stepRestrict {
		send, widest = account.Restrict, it.Privacy
	} else if privacy != catalog.Private {
		if err := account.CheckProcessed(ctx, it.Ref); err != nil {
			return err
		}
	}
	if err := q.save(ctx, it, func(c *videoCopy) { c.Privacy, c.Confirmed = widest, false }); err != nil {
		return err
	}
	if err := send(ctx, it.Ref, privacy); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		c.Privacy, c.Confirmed = privacy, true
		c.WatchedSince = q.Cluster.Node.Now()
		c.SkipBoards = false // the user has not agreed to skip them for later changes
	})
}

// check records that the copy can be played, or returns why it cannot.
func (q *Queue) check(ctx context.Context, it *item) error {
	if it.to.Kind == kindWebDAV {
		// A folder cannot tell whether a copy plays. Only clear Retry, so that a copy that is later
		// deleted there is not uploaded again.
		return q.save(ctx, it, func(c *videoCopy) { c.Retry = false })
	}
	if err := q.account(it.to).CheckPlayable(ctx, it.Ref); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		c.Playable, c.Retry = true, false
		c.WatchedSince = q.Cluster.Node.Now()
	})
}
