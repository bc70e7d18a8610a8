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

// ledger aliases follows.Follows so that the embedded field does not clash with the Follows method.
type ledger = follows.Follows

// followed combines the instance's follows with users' subscriptions to remote channels. Content
// from either is imported.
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

// Forget implements flows.Follows. It also removes the subscriptions to the deleted actor.
func (f followed) Forget(ctx context.Context, remoteActor string) error {
	if err := f.subscriptions.Forget(ctx, remoteActor); err != nil {
		return err
	}
	return f.ledger.Forget(ctx, remoteActor)
}

// rounds returns a function that lists the followed actors to crawl for missed activities. The list
// is empty unless this node is the leader.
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

// policy returns a function that reads the admin's settings for new followers.
func policy(c *catalog.Catalog) func(context.Context) (flows.Policy, error) {
	return func(ctx context.Context) (flows.Policy, error) {
		s, err := c.Settings(ctx)
		return flows.Policy{Approve: s.Follows.Approve, FollowBack: s.Follows.Back}, err
	}
}
