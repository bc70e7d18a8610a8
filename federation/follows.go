package federation

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/federation/delivery"
	"shoal/federation/flows"
	"shoal/federation/follows"
	"shoal/internal/catalog"
	"shoal/internal/catalog/subscriptions"
)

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

// rounds are the actors that we follow, for the node that leads: it asks them for what was told while nobody heard it.
func (s *Service) rounds(node delivery.Leader) func(context.Context) ([]string, error) {
	return func(ctx context.Context) (ids []string, err error) {
		accepted := follows.Accepted
		for total := 1; node.Leads() && len(ids) < total; {
			var some []follows.Follow
			some, total, err = s.follows.Following(ctx, follows.Filter{State: &accepted, Start: len(ids), Count: 100, Old: true})
			if err != nil || len(some) == 0 {
				return ids, err
			}
			for i := range some {
				ids = append(ids, some[i].Remote.URL)
			}
		}
		return ids, nil
	}
}

// policy is what the admin has set about followers.
func policy(c *catalog.Catalog) func(context.Context) (flows.Policy, error) {
	return func(ctx context.Context) (flows.Policy, error) {
		s, err := c.Settings(ctx)
		return flows.Policy{Approve: s.Follows.Approve, FollowBack: s.Follows.Back}, err
	}
}
