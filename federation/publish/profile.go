package publish

import (
	"context"
	"strconv"
	"strings"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/sys/retry"
)

// debounceDelay is how long an actor or playlist must be unchanged before it is announced. Profile
// fields and images are often edited in quick succession, and the delay lets images reach all
// nodes.
const debounceDelay = 3 * time.Second

// debounce waits until the subject of change log entry n has been unchanged for debounceDelay. If
// other entries are waiting, it uses the shorter propagationDelay. It reports whether n is still
// the subject's latest entry. If n has been superseded, the later entry announces the change.
func (p *Publisher) debounce(ctx context.Context, n *catalog.News, changedAt time.Time) (latest bool, err error) {
	age, start := max(p.now().Sub(changedAt), 0), time.Now()
	for {
		// Read entry n and the entry after it. A subject moves to the end of the log when it
		// changes, so entry n is missing if it has been superseded.
		changes, err := p.store.News(ctx, n.Seq-1, 2)
		if err != nil {
			return false, err
		}
		if len(changes) == 0 || changes[0].Seq != n.Seq {
			return false, nil
		}
		delay := debounceDelay
		if len(changes) > 1 { // other entries are waiting behind this one
			delay = propagationDelay
		}
		remaining := delay - age - time.Since(start)
		if remaining <= 0 {
			return true, nil
		}
		// Sleep in short steps, to notice new entries.
		if err := retry.Sleep(ctx, min(remaining, propagationDelay)); err != nil {
			return false, err
		}
	}
}

// updateProfile builds the Update of a local actor's profile. For such an entry, n.Video holds the
// path of the actor's ID instead of a UUID (see internal/catalog/avatars). Followers of the
// instance also receive the Update, because they store the actor's videos.
func (p *Publisher) updateProfile(ctx context.Context, n catalog.News) ([]Message, error) {
	changedAt, err := p.changedAt(ctx, n)
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	latest, err := p.debounce(ctx, &n, changedAt)
	if err != nil {
		return nil, err
	}
	if !latest {
		return nil, nil
	}
	actorName := n.Video[strings.LastIndexByte(n.Video, '/')+1:]
	actor, err := p.Actor(ctx, actorName)
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	update, err := p.build.Update(actor.ID, actor, p.now())
	if err != nil {
		return nil, err
	}
	// Not every change has a timestamp, so the sequence number gives each entry a stable ID.
	update.ID = actor.ID + "/updates/" + strconv.FormatInt(n.Seq, 10)
	locals := []string{activitypub.InstanceName}
	for _, name := range []string{n.Channel, n.Account} {
		if name != "" {
			locals = append(locals, name)
		}
	}
	message, err := NewMessage(update, locals...)
	return []Message{message}, err
}

// changedAt returns when the profile text or images of the entry's actor last changed. The
// instance's text has no timestamp, so its changes are sent without delay.
func (p *Publisher) changedAt(ctx context.Context, change catalog.News) (last time.Time, err error) {
	slot := avatars.Slot{OwnerType: avatars.Instance}
	switch {
	case change.Channel != "":
		var c catalog.Channel
		c, err = p.store.Channel(ctx, change.Channel)
		slot, last = avatars.Slot{OwnerType: avatars.Channel, Owner: c.ID}, c.Updated
	case change.Account != "":
		var a catalog.Account
		a, err = p.store.Account(ctx, change.Account)
		slot, last = avatars.Slot{OwnerType: avatars.Account, Owner: a.ID}, a.Updated
	}
	if err != nil {
		return last, err
	}
	images, err := p.avatars.All(ctx)
	for _, kind := range []avatars.Kind{avatars.Avatar, avatars.Banner} {
		slot.Kind = kind
		if img, ok := images[slot]; ok && img.Updated.After(last) {
			last = img.Updated
		}
	}
	return last, err
}
