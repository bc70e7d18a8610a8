package publishing

import (
	"context"
	"errors"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// syncCopy does a task's step, if that is still the next one.
func (q *Queue) syncCopy(ctx context.Context, t task) error {
	if err := q.awaitBoards(ctx, t); err != nil {
		return err
	}
	it, err := q.Store.item(ctx, t.to.ID, t.subject)
	if err != nil || it.nextStep() != t.step {
		return err
	}
	switch t.step {
	case stepAdopt:
		return q.Store.adopt(ctx, it)
	case stepRemove:
		return q.remove(ctx, it)
	case stepForget:
		return q.forget(ctx, it)
	case stepUpload:
		return q.upload(ctx, t, it)
	case stepDescribe:
		err = q.describe(ctx, it)
	case stepRestrict, stepReveal:
		err = q.setPrivacy(ctx, it, t.step)
	case stepCheck:
		err = q.check(ctx, it)
	case stepList:
		err = q.list(ctx, it)
	}
	if errors.Is(err, remote.ErrGone) {
		return q.confirmGone(ctx, it)
	}
	return err
}

// awaitBoards fails while a step that uploads or reveals a video must wait for the boards.
func (q *Queue) awaitBoards(ctx context.Context, t task) error {
	if t.step != stepUpload && t.step != stepReveal {
		return nil
	}
	it, err := q.Store.item(ctx, t.to.ID, t.subject)
	if err != nil {
		return err
	}
	v, err := q.Catalog.Video(ctx, it.uuid)
	if err != nil {
		return err
	}
	return q.Cluster.checkBoards(ctx, &v, it.SkipBoards)
}

// save changes an item's record, unless another leader has moved on to a different transfer.
func (q *Queue) save(ctx context.Context, it *item, change func(*videoCopy)) error {
	var saved videoCopy
	err := update(ctx, q.Store, set{Destination: it.to.ID, Video: it.uuid}, func(c *videoCopy) error {
		if c.Ref != it.Ref || c.Upload != it.Upload {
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

func (q *Queue) remove(ctx context.Context, it *item) error {
	if err := q.checkOriginal(ctx, it); err != nil {
		return err
	}
	// Once the request may have arrived, there is no way back.
	err := q.save(ctx, it, func(c *videoCopy) { c.Discard = true })
	switch {
	case err != nil:
	case it.Ref.ID != "":
		err = q.server(it.to).Delete(ctx, it.Ref)
	case it.hasUpload():
		err = q.server(it.to).Cancel(ctx, it.Upload)
	}
	if err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Discard, c.transfer = false, transfer{} })
}

// checkOriginal fails if removing a copy would destroy the last one, unless a person has asked for that.
// A restriction must not, and a restore restricts videos whose media is gone.
func (q *Queue) checkOriginal(ctx context.Context, it *item) error {
	if it.Discard || it.Ref.ID == "" || it.isDeleted() {
		return nil
	}
	v, err := q.Catalog.Video(ctx, it.uuid)
	if catalog.IgnoreNotFound(err) != nil {
		return err
	}
	if err != nil || !q.isReadable(ctx, &v) {
		return &remote.Error{Reason: reasonOnlyCopy}
	}
	return nil
}

func (q *Queue) forget(ctx context.Context, it *item) error {
	return q.save(ctx, it, func(c *videoCopy) {
		if c.Chosen == it.Chosen { // not chosen again meanwhile
			*c = videoCopy{}
		}
	})
}

// confirmGone excludes a video whose copy was deleted on the server, so that it does not come back.
func (q *Queue) confirmGone(ctx context.Context, it *item) error {
	err := q.account(it.to).CheckPlayable(ctx, it.Ref)
	if !errors.Is(err, remote.ErrGone) { // something else is missing, such as the channel
		return &remote.Error{Reason: remote.Unexpected, Detail: "HTTP 404 Not Found"}
	}
	return q.save(ctx, it, func(c *videoCopy) { *c = videoCopy{Excluded: true} })
}

// video reads what accompanies an item's file, except for the thumbnail.
func (q *Queue) video(ctx context.Context, it *item) (*remote.Video, error) {
	local, err := q.Catalog.Video(ctx, it.uuid)
	if err != nil {
		return nil, err
	}
	v := &remote.Video{Video: local, Key: it.source.media, Date: local.Original}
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

func (q *Queue) describe(ctx context.Context, it *item) error {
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
	if err := q.save(ctx, it, func(c *videoCopy) { c.Details, c.Languages = "", v.Languages }); err != nil {
		return err
	}
	refusal, err := splitRefusal(server.Describe(ctx, it.Ref, v))
	if err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Details, c.Refusal = it.source.details, refusal })
}

// splitRefusal separates a refusal, which is not retried, from other errors.
func splitRefusal(err error) (refusal string, other error) {
	if e, ok := errors.AsType[*remote.Error](err); ok && e.Reason == remote.Refused {
		return e.Detail, nil
	}
	return "", err
}

func (q *Queue) setPrivacy(ctx context.Context, it *item, s step) error {
	privacy, account := it.copyPrivacy(), q.account(it.to)
	send, widest := account.SetPrivacy, privacy
	if s == stepRestrict {
		send, widest = account.Restrict, it.Privacy
	}
	if err := q.save(ctx, it, func(c *videoCopy) { c.Privacy, c.Confirmed = widest, false }); err != nil {
		return err
	}
	if err := send(ctx, it.Ref, privacy); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) {
		c.Privacy, c.Confirmed = privacy, true
		c.SkipBoards = false // the user has not agreed to skip them for later changes
	})
}

func (q *Queue) check(ctx context.Context, it *item) error {
	if err := q.account(it.to).CheckPlayable(ctx, it.Ref); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Playable = true })
}

// list adds a talk to the playlist of its event, which is named after the rooms' channel.
func (q *Queue) list(ctx context.Context, it *item) error {
	v, err := q.Catalog.Video(ctx, it.uuid)
	if err != nil {
		return err
	}
	isTalk, err := q.Media.IsTalk(ctx, &v)
	if isTalk && v.Privacy == catalog.Public {
		err = q.account(it.to).AddToPlaylist(ctx, it.Ref, v.Channel.DisplayName)
	}
	if err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Listed = v.Privacy == catalog.Public })
}
