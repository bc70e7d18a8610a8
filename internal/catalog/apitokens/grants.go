package apitokens

import (
	"context"
	"strconv"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
)

// keepToken is the action that leaves API tokens valid when their user leaves a crew or stops being
// an administrator. The argument of Keep documents the reason.
var keepToken = grants.Keep("it has only the rights that its user has now, and ends with a block")

// Grants declares the API tokens.
var Grants = &grants.Kind{
	Name: "API token",
	List: func(ctx context.Context, v grants.View) ([]grants.Grant, error) {
		return grants.Rows(ctx, v, "api_token", scanGrant,
			`SELECT user_id, access, name FROM api_token CROSS JOIN token USING (id) ORDER BY id`)
	},
	Revoke: func(ctx context.Context, r grants.Revocation) error { return r.Catalog.Revoke(ctx, r.Grant.Item) },

	CrewLeft:  keepToken,
	AdminLeft: keepToken,
	Theft:     grants.Revoke,
	Restore:   grants.Revoke,
}

// scanGrant reads a token's user ID, hash and name. The user is both the author and the subject.
func scanGrant(row state.Row) (g grants.Grant, err error) {
	err = row.Scan(&g.Author, &g.Item, &g.Label)
	g.Subject = strconv.FormatInt(g.Author, 10)
	return g, err
}
