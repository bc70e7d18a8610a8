package subscriptions

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
)

// keepFeed is the action that leaves feed tokens valid when their user leaves a crew or stops being
// an administrator. The argument of Keep documents the reason.
var keepFeed = grants.Keep("it lists only its user's subscriptions")

// FeedGrants declares the tokens of the users' subscription feeds.
var FeedGrants = &grants.Kind{
	Name: "feed",
	List: func(ctx context.Context, v grants.View) ([]grants.Grant, error) {
		return grants.Rows(ctx, v, "subscription_feed", scanFeed,
			`SELECT u.id, u.name, f.token FROM subscription_feed f JOIN user u ON u.id = f.user ORDER BY u.id`)
	},
	Revoke: func(ctx context.Context, r grants.Revocation) error {
		_, err := New(r.Proposer, r.Reader).RenewFeed(ctx, r.Grant.Author)
		return err
	},

	CrewLeft:  keepFeed,
	AdminLeft: keepFeed,
	Theft:     grants.Revoke,
	Restore:   grants.Revoke,
}

func scanFeed(row state.Row) (g grants.Grant, err error) {
	err = row.Scan(&g.Author, &g.Subject, &g.Version)
	g.Label = g.Subject
	return g, err
}
