package intake

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

const (
	// maxLookups is the number of concurrent remote lookups by users. Further lookups wait.
	maxLookups = 4
	// lookupTimeout is the timeout of a lookup. It is short because a user is waiting.
	lookupTimeout = 10 * time.Second
	// maxLookupVideos limits the videos imported when a channel is looked up.
	maxLookupVideos = 10
)

// withLookupSlot runs f in one of the lookup slots, with the lookup timeout.
func (i *Intake) withLookupSlot(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case i.lookupSlots <- struct{}{}:
	}
	defer func() { <-i.lookupSlots }()
	return f(ctx)
}

// FindVideo imports a public video by its page URL or ID on a user's request, even if its owner is
// not followed. It returns the video's UUID, or ErrRefused if there is no acceptable video.
func (i *Intake) FindVideo(ctx context.Context, videoURL string) (uuid string, err error) {
	// A video that is already stored needs no fetch.
	if v, err := i.o.Shelf.VideoElsewhere(ctx, videoURL); err == nil {
		return v.UUID, nil
	}
	err = i.withLookupSlot(ctx, func(ctx context.Context) error {
		uuid, err = i.fetchForUser(ctx, videoURL)
		return err
	})
	return uuid, err
}

// fetchForUser fetches a video for a user and commits it immediately, bypassing the write buffer.
func (i *Intake) fetchForUser(ctx context.Context, videoURL string) (uuid string, err error) {
	if err := i.checkAllowed(ctx, activitypub.HostOf(videoURL)); err != nil {
		return "", err
	}
	o, err := i.o.World.Object(ctx, videoURL)
	if err != nil {
		return "", fmt.Errorf("fetch video %.200s: %w", videoURL, err)
	}
	video, ok := o.(*activitypub.Video)
	if !ok {
		return "", fmt.Errorf("%w: %.200s has type %.40s, expected a video", ErrRefused, videoURL, o.ObjectType())
	}
	if err := i.o.Rules.Video(video, videoURL); err != nil {
		return "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if !video.IsPublic() {
		return "", fmt.Errorf("%w: %.200s is not public", ErrRefused, videoURL)
	}
	channel, account, err := i.owners(ctx, video)
	if err != nil {
		return "", err
	}
	v, err := i.toCatalogVideo(video, channel, account)
	if err != nil {
		return "", err
	}
	if err := i.checkAllowed(ctx, v.Remote.Host, v.Channel.Account.Name, v.Channel.Name); err != nil {
		return "", err
	}
	followed, err := i.o.Follows.Follows(ctx, v.Remote.Host, channel.ID, account.ID)
	if err != nil {
		return "", err
	}
	v.Remote.Found = !followed // Found marks a video that is kept only because a user looked it up
	notStored := fmt.Errorf("%w: %.200s was not stored", ErrRefused, videoURL)
	skipped, err := i.o.Shelf.PutElsewhere(ctx, []catalog.Video{v}) // store the remote video
	if err != nil {
		return "", errors.Join(err, notStored)
	}
	if len(skipped) > 0 {
		return "", notStored
	}
	return v.UUID, nil
}

// checkAllowed returns ErrRefused if moderation does not allow the host or one of the accounts.
func (i *Intake) checkAllowed(ctx context.Context, host string, accounts ...string) error {
	ok, err := i.admits(ctx, host, accounts...)
	if err == nil && !ok {
		err = fmt.Errorf("%w: content from %.200s is not allowed on this instance", ErrRefused, host)
	}
	return err
}

// FindChannel looks up a channel by URL or "name@host" on a user's request and returns its actor.
// It imports the newest videos, because a remote channel is stored only as long as it has videos.
func (i *Intake) FindChannel(ctx context.Context, text string) (channel *activitypub.Actor, err error) {
	err = i.withLookupSlot(ctx, func(ctx context.Context) error {
		if _, _, ok := activitypub.ParseHandle(text); ok && i.o.Finger != nil {
			channel, err = i.o.Finger(ctx, text)
		} else {
			channel, err = i.o.World.Get(ctx, text, allowCached)
		}
		if err != nil {
			return err
		}
		if channel.Type != activitypub.TypeGroup {
			return fmt.Errorf("%w: %.200s has type %.40s, expected a channel", ErrRefused, text, channel.Type)
		}
		return i.importNewest(ctx, channel)
	})
	return channel, err
}

// importNewest imports a channel's newest videos, skipping videos that are already stored or cannot
// be imported.
func (i *Intake) importNewest(ctx context.Context, actor *activitypub.Actor) error {
	nextPage := actor.Outbox
	for range 2 { // the outbox, and its first page
		if nextPage == "" || !activitypub.SameHost(actor.ID, nextPage) {
			return nil
		}
		o, err := i.o.World.Object(ctx, nextPage)
		if err != nil {
			return fmt.Errorf("fetch outbox of %.200s: %w", actor.ID, err)
		}
		page, ok := o.(*activitypub.Collection)
		if !ok {
			return fmt.Errorf("%w: got type %.40s, expected a collection", ErrRefused, o.ObjectType())
		}
		// One page of videos is enough. An outbox without items only links to its first page.
		if len(page.Items) > 0 {
			i.importItemsForUser(ctx, actor, page.Items[:min(len(page.Items), maxLookupVideos)])
			return nil
		}
		nextPage = page.First
	}
	return nil
}

// importItemsForUser imports the videos of outbox items that are on the actor's host and not yet
// stored. A failure is only logged.
func (i *Intake) importItemsForUser(ctx context.Context, actor *activitypub.Actor, items []activitypub.Item) {
	for _, item := range items {
		id := videoIDOf(item)
		if !activitypub.SameHost(actor.ID, id) {
			continue
		}
		if _, err := i.o.Shelf.VideoElsewhere(ctx, id); err == nil {
			continue
		}
		if _, err := i.fetchForUser(ctx, id); err != nil {
			i.o.Log.Debug("skipped video during remote channel lookup", "video", id, "error", err)
		}
	}
}
