package publish

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

// Announce builds the share of a public video by the instance or the video's channel. The actorName
// argument names the sharing actor, and is also the last segment of the share's stable ID. Announce
// returns catalog.ErrNotFound if that actor does not share the video.
func (p *Publisher) Announce(v *catalog.Video, actorName string) (*activitypub.Activity, error) {
	var actor string
	switch {
	case !v.Privacy.IsFederated():
		return nil, catalog.ErrNotFound
	case actorName == activitypub.InstanceName:
		actor = p.At().Instance()
	case actorName == v.Channel.Name:
		actor = p.At().Channel(actorName)
	default:
		return nil, catalog.ErrNotFound
	}
	return p.build.Announce(actor, v.UUID, actorName, p.followerCollections(v.Channel.Account.Name, v.Channel.Name)...), nil
}

// Create builds the account's Create of a video in its current state. It returns the same errors as
// Publisher.Video.
func (p *Publisher) Create(ctx context.Context, v *catalog.Video) (*activitypub.Activity, error) {
	o, err := p.Video(ctx, v)
	if err != nil {
		return nil, err
	}
	return p.build.Create(p.At().Account(v.Channel.Account.Name), o)
}

// followerCollections returns the followers collections to which a video's activities are
// addressed.
func (p *Publisher) followerCollections(account, channel string) []string {
	return []string{
		activitypub.Followers(p.At().Channel(channel)), activitypub.Followers(p.At().Instance()),
		activitypub.Followers(p.At().Account(account)),
	}
}
