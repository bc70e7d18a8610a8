package main

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/federation/flows"
	"shoal/federation/follows"
	"shoal/federation/interest"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/subscriptions"
)

// subscriptions are which channels users follow.
func (n *node) subscriptions() *subscriptions.Subscriptions {
	return subscriptions.New(n.cluster, n.cluster)
}

// playlists are the lists of videos that accounts keep.
func (n *node) playlists() *playlists.Playlists { return playlists.New(n.cluster, n.cluster) }

// ledger is who follows whom, under a name that is none of its methods'.
type ledger = follows.Follows

// followed are whom the instance follows, and the channels of others that users have subscribed to: what comes of either is wanted.
type followed struct {
	*ledger
	subscriptions *subscriptions.Subscriptions
}

// Follows implements intake.Follows.
func (f followed) Follows(ctx context.Context, host string, actors ...string) (bool, error) {
	if yes, err := f.ledger.Follows(ctx, host, actors...); yes || err != nil {
		return yes, err
	}
	return f.subscriptions.Wanted(ctx, actors...)
}

// Actors implements intake.Follows.
func (f followed) Actors(ctx context.Context, host string) ([]string, bool, error) {
	ids, whole, err := f.ledger.Actors(ctx, host)
	if err != nil || whole {
		return ids, whole, err
	}
	all, err := f.subscriptions.Elsewhere(ctx)
	for _, c := range all {
		if activitypub.HostOf(c.URL) == host {
			ids = append(ids, c.URL)
		}
	}
	return ids, false, err
}

// Forget implements flows.Follows: whoever is gone has no subscribers either.
func (f followed) Forget(ctx context.Context, remoteActor string) error {
	if err := f.subscriptions.Forget(ctx, remoteActor); err != nil {
		return err
	}
	return f.ledger.Forget(ctx, remoteActor)
}

// interest makes what follows the channels of other instances for subscribers.
func (f followed) interest(n *node, tell *flows.Flows, admits func(context.Context, string, ...string) (bool, error)) *interest.Interest {
	return interest.New(interest.Options{
		Subscriptions: f.subscriptions, Follows: f.ledger, Flows: tell, Leader: n.cluster, Admits: admits, Now: n.cluster.Now, Log: n.log,
	})
}
