package publishing

import (
	"context"

	"shoal/internal/catalog/grants"
)

var keepOwnAccount = grants.Keep("it receives only its user's videos")

// Grants declares the users' accounts on other servers.
var Grants = &grants.Kind{
	Name:         "publishing account",
	ActsByItself: true,
	List:         listAccounts,
	Revoke: func(ctx context.Context, r grants.Revocation) error {
		return NewStore(r.Proposer, r.Reader).Disconnect(ctx, r.Grant.Subject)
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

func listAccounts(ctx context.Context, v grants.View) (all []grants.Grant, err error) {
	destinations, err := grants.Rows(ctx, v, copyTable, scanDestination, connectedQuery+` ORDER BY rowid`)
	for _, d := range destinations {
		all = append(all, grants.Grant{Subject: d.ID, Label: d.name(), Author: d.User})
	}
	return all, err
}
