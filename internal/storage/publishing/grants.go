package publishing

import (
	"context"

	"shoal/internal/catalog/grants"
)

var keepOwnAccount = grants.Keep("it receives only its user's videos")

const grantKind = "publishing account"

// Grants declares the users' accounts on other servers. Revoking one also ends the restreams to it.
func Grants(restreams Restreams) *grants.Kind {
	return &grants.Kind{
		Name:         grantKind,
		ActsByItself: true,
		List:         listAccounts,
		Revoke: func(ctx context.Context, r grants.Revocation) error {
			store := NewStore(r.Proposer, r.Reader)
			d, err := store.destination(ctx, r.Grant.Subject)
			if err != nil {
				return err
			}
			if err := d.endRestreams(ctx, restreams); err != nil {
				return err
			}
			return store.Disconnect(ctx, d.ID)
		},

		CrewLeft:  grants.NotForCrew,
		AdminLeft: keepOwnAccount,
		Theft:     grants.AskOwner,
		Restore:   grants.Revoke,

		AdviceIfKept: grants.Advice{
			Item: "publishing",
			Text: "On the servers that users publish to, end their sessions, and replace their app passwords and live keys.",
		},
	}
}

func listAccounts(ctx context.Context, v grants.View) (all []grants.Grant, err error) {
	destinations, err := grants.Rows(ctx, v, copyTable, scanDestination, connectedQuery+` ORDER BY rowid`)
	for _, d := range destinations {
		all = append(all, grants.Grant{Subject: d.ID, Label: d.name(), Author: d.User})
	}
	return all, err
}
