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

// Grants describes API tokens to package grants, which lists everything that gives access. The last
// four fields say what happens to the tokens when a crew member or an administrator leaves, a node
// is stolen, or a backup is restored.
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

// scanGrant reads a token's user ID, hash and name. The user both created the token (Author) and
// owns it (Subject).
func scanGrant(row state.Row) (g grants.Grant, err error) {
	err = row.Scan(&g.Author, &g.Item, &g.Label)
	g.Subject = strconv.FormatInt(g.Author, 10)
	return g, err
}
