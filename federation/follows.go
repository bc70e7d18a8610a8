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

// followStore aliases follows.Follows so that the embedded field does not clash with the Follows
// method.
type followStore = follows.Follows

// followSources combines the instance's follows with users' subscriptions to remote channels.
// Content from both sources is imported.
type followSources struct {
	*followStore
	subscriptions *subscriptions.Subscriptions
}

// Follows reports whether the instance follows the host or one of the actors, or whether a user
// subscribes to one of the actors. It implements intake.Follows.
func (f followSources) Follows(ctx context.Context, host string, actors ...string) (bool, error) {
	ok, err := f.followStore.Follows(ctx, host, actors...)
	if err != nil {
		return ok, err
	}
	if ok {
		return true, nil
	}
	return f.subscriptions.HasSubscriber(ctx, actors...)
}

// Actors returns the IDs of a host's followed or subscribed actors, and whether the whole instance
// is followed. It implements intake.Follows.
func (f followSources) Actors(ctx context.Context, host string) ([]string, bool, error) {
	ids, followsInstance, err := f.followStore.Actors(ctx, host)
	if err != nil {
		return ids, followsInstance, err
	}
	if followsInstance {
		return ids, true, nil
	}
	subscribed, err := f.subscriptions.Elsewhere(ctx) // all subscribed remote channels
	for _, c := range subscribed {
		if activitypub.HostOf(c.URL) == host {
			ids = append(ids, c.URL)
		}
	}
	return ids, false, err
}

// Forget removes the follows of a deleted remote actor and the subscriptions to it. It implements
// flows.Follows.
func (f followSources) Forget(ctx context.Context, remoteActor string) error {
	if err := f.subscriptions.RemoveChannel(ctx, remoteActor); err != nil {
		return err
	}
	return f.followStore.Forget(ctx, remoteActor)
}

// crawlTargets returns a function that lists the followed actors to crawl for missed activities.
// The list is empty unless this node is the leader.
func (s *Service) crawlTargets(node delivery.Leader) func(context.Context) ([]string, error) {
	return func(ctx context.Context) (ids []string, err error) {
		accepted := follows.Accepted
		// Read the accepted outgoing follows page by page. The total starts at 1 only so that the
		// first page is read. Each page reports the real total.
		for total := 1; node.Leads() && len(ids) < total; {
			var page []follows.Follow
			oldestFirst := follows.Filter{State: &accepted, Start: len(ids), Count: 100, Old: true}
			page, total, err = s.follows.Following(ctx, oldestFirst)
			if err != nil {
				return ids, err
			}
			if len(page) == 0 {
				return ids, nil
			}
			for i := range page {
				ids = append(ids, page[i].Remote.URL)
			}
		}
		return ids, nil
	}
}

// followPolicy returns a function that reads the admin's settings for new followers.
func followPolicy(c *catalog.Catalog) func(context.Context) (flows.Policy, error) {
	return func(ctx context.Context) (flows.Policy, error) {
		settings, err := c.Settings(ctx)
		return flows.Policy{Approve: settings.Follows.Approve, FollowBack: settings.Follows.Back}, err
	}
}
