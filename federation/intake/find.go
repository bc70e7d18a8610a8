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
	// finders is how many people's questions are asked elsewhere at once; others wait.
	finders = 4
	// patience is how long one may take: somebody waits for it.
	patience = 10 * time.Second
	// maxFound is how many videos of a channel are brought with it.
	maxFound = 10
)

// find has a place among the finders for as long as f runs.
func (i *Intake) find(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case i.finding <- struct{}{}:
	}
	defer func() { <-i.finding }()
	return f(ctx)
}

// FindVideo brings the public video at an address, that of its page or its id, for somebody who asks for it: it is kept though nobody
// here follows whose it is. It gives the video's UUID. ErrRefused if there is none.
func (i *Intake) FindVideo(ctx context.Context, address string) (uuid string, err error) {
	if v, err := i.o.Shelf.VideoElsewhere(ctx, address); err == nil {
		return v.UUID, nil
	}
	err = i.find(ctx, func(ctx context.Context) error {
		uuid, err = i.fetchFor(ctx, address)
		return err
	})
	return uuid, err
}

// fetchFor takes a video that a person asks for, and writes it at once.
func (i *Intake) fetchFor(ctx context.Context, address string) (uuid string, err error) {
	if err := i.wanted(ctx, activitypub.HostOf(address)); err != nil {
		return "", err
	}
	o, err := i.o.World.Object(ctx, address)
	if err != nil {
		return "", fmt.Errorf("fetch video %.200s: %w", address, err)
	}
	got, ok := o.(*activitypub.Video)
	if !ok {
		return "", fmt.Errorf("%w: %.200s has type %.40s, expected a video", ErrRefused, address, o.ObjectType())
	}
	if err := i.o.Rules.Video(got, address); err != nil {
		return "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if !got.IsPublic() {
		return "", fmt.Errorf("%w: %.200s is not public", ErrRefused, address)
	}
	channel, account, err := i.owners(ctx, got)
	if err != nil {
		return "", err
	}
	v, err := i.read(got, channel, account)
	if err != nil {
		return "", err
	}
	if err := i.wanted(ctx, v.Remote.Host, v.Channel.Account.Name, v.Channel.Name); err != nil {
		return "", err
	}
	followed, err := i.o.Follows.Follows(ctx, v.Remote.Host, channel.ID, account.ID)
	if err != nil {
		return "", err
	}
	v.Remote.Found = !followed
	if left, err := i.o.Shelf.PutElsewhere(ctx, []catalog.Video{v}); err != nil || len(left) > 0 {
		return "", errors.Join(err, fmt.Errorf("%w: %.200s was not stored", ErrRefused, address))
	}
	return v.UUID, nil
}

// wanted is admits as an error: what the moderators do not want here nobody brings.
func (i *Intake) wanted(ctx context.Context, host string, accounts ...string) error {
	ok, err := i.admits(ctx, host, accounts...)
	if err == nil && !ok {
		err = fmt.Errorf("%w: content from %.200s is not allowed on this instance", ErrRefused, host)
	}
	return err
}

// FindChannel finds the channel at an address or, as "name@host", by its name, for somebody who asks for it. It gives its actor, whose
// newest videos are brought: a channel is here for as long as it has some.
func (i *Intake) FindChannel(ctx context.Context, text string) (channel *activitypub.Actor, err error) {
	err = i.find(ctx, func(ctx context.Context) error {
		if _, _, ok := activitypub.ParseHandle(text); ok && i.o.Finger != nil {
			channel, err = i.o.Finger(ctx, text)
		} else {
			channel, err = i.o.World.Get(ctx, text, false)
		}
		if err != nil {
			return err
		}
		if channel.Type != activitypub.TypeGroup {
			return fmt.Errorf("%w: %.200s has type %.40s, expected a channel", ErrRefused, text, channel.Type)
		}
		return i.sample(ctx, channel)
	})
	return channel, err
}

// sample brings the newest videos of a channel that are not here. One that cannot be had is passed over.
func (i *Intake) sample(ctx context.Context, by *activitypub.Actor) error {
	next := by.Outbox
	for range 2 { // the outbox, and its first page
		if next == "" || !activitypub.SameHost(by.ID, next) {
			return nil
		}
		o, err := i.o.World.Object(ctx, next)
		if err != nil {
			return fmt.Errorf("fetch outbox of %.200s: %w", by.ID, err)
		}
		page, ok := o.(*activitypub.Collection)
		if !ok {
			return fmt.Errorf("%w: got type %.40s, expected a collection", ErrRefused, o.ObjectType())
		}
		for _, item := range page.Items[:min(len(page.Items), maxFound)] {
			id := told(item)
			if !activitypub.SameHost(by.ID, id) {
				continue
			}
			if _, err := i.o.Shelf.VideoElsewhere(ctx, id); err == nil {
				continue
			}
			if _, err := i.fetchFor(ctx, id); err != nil {
				i.o.Log.Debug("skipped video during remote channel lookup", "video", id, "error", err)
			}
		}
		if len(page.Items) > 0 {
			return nil
		}
		next = page.First
	}
	return nil
}
