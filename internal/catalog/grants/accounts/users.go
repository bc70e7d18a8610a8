// Package accounts declares the kinds of grant that package catalog stores: accounts, roles, crews,
// passwords and stream keys.
package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
)

// disabledPassword is not a valid hash, so no password matches it.
const disabledPassword = "disabled"

// keepPersonal is the action that leaves accounts, roles and crews unchanged when a person leaves.
// The argument of Keep documents the reason.
var keepPersonal = grants.Keep("it belongs to another person, or is what the event has taken away")

// Kinds lists the kinds that belong to people, in the order of revocation. The last administrator
// cannot be removed, so the order decides who remains: blocks come before demotions, and newer
// accounts before older ones. In the queries, role 0 is an administrator and role 1 a moderator.
var Kinds = []*grants.Kind{
	{
		Name:      "crew",
		List:      listCrew,
		Revoke:    removeFromCrew,
		CrewLeft:  keepPersonal,
		AdminLeft: keepPersonal,
		Theft:     grants.Keep("it needs a login, and all logins end"),
		Restore:   grants.Revoke,
	},
	ofUsers("user", `SELECT name, id, 0 FROM user WHERE NOT blocked ORDER BY id DESC`, block, grants.Keep("it needs a password")),
	// After a theft, roles are listed for the owner to check, because the thief may have given
	// someone one.
	ofUsers("administrator", `SELECT name, id, 0 FROM user WHERE role = 0 ORDER BY id DESC`, demoteTo(catalog.Moderator), grants.AskOwner),
	ofUsers("moderator", `SELECT name, id, 0 FROM user WHERE role <= 1`, demoteTo(catalog.RegularUser), grants.AskOwner),
	ofUsers("password", `SELECT name, password, id FROM user`, revokePassword, grants.AskOwner),
}

// ofUsers declares a kind whose query selects Grant.Subject (a user's name), Grant.Version and
// Grant.Author. The theft argument is the kind's action after a node is stolen.
func ofUsers(name, query string, revoke func(context.Context, grants.Revocation) error, theft grants.Action) *grants.Kind {
	scan := func(row state.Row) (g grants.Grant, err error) {
		err = row.Scan(&g.Subject, &g.Version, &g.Author)
		g.Label = g.Subject
		return g, err
	}
	return &grants.Kind{
		Name: name,
		List: func(ctx context.Context, v grants.View) ([]grants.Grant, error) {
			return grants.Rows(ctx, v, "user", scan, query)
		},
		Revoke:    revoke,
		CrewLeft:  keepPersonal,
		AdminLeft: keepPersonal,
		Theft:     theft,
		Restore:   grants.Revoke,
	}
}

func listCrew(ctx context.Context, v grants.View) ([]grants.Grant, error) {
	scan := func(row state.Row) (g grants.Grant, err error) {
		err = row.Scan(&g.Subject, &g.Version, &g.Channel, &g.Title, &g.Owner)
		g.Item = strconv.FormatInt(g.Channel, 10)
		g.Label = g.Subject
		return g, err
	}
	return grants.Rows(ctx, v, "crew", scan, `SELECT u.name, m.id, c.id, c.name, coalesce(a.user_id, 0) FROM crew m
		JOIN user u ON u.id = m.user_id JOIN channel c ON c.id = m.channel_id JOIN account a ON a.id = c.account_id ORDER BY m.id`)
}

func removeFromCrew(ctx context.Context, r grants.Revocation) error {
	user, _, err := r.Catalog.UserByName(ctx, r.Grant.Subject)
	if err != nil {
		return err
	}
	memberships, err := r.Catalog.Memberships(ctx, user.ID)
	i := slices.IndexFunc(memberships, func(m catalog.CrewMember) bool { return m.ChannelID == r.Grant.Channel })
	if i < 0 {
		return cmp.Or[error](err, catalog.ErrNotFound)
	}
	_, err = grants.Around(
		func() (grants.Outcome, error) { return r.LeaveCrews(ctx, user, memberships[i]) },
		func() error { return r.Catalog.RemoveCrew(ctx, memberships[i].ID) },
	)
	return err
}

func block(ctx context.Context, r grants.Revocation) error {
	return restrict(ctx, r, catalog.UserChange{Blocked: new(true)})
}

func demoteTo(role catalog.Role) func(context.Context, grants.Revocation) error {
	return func(ctx context.Context, r grants.Revocation) error {
		return restrict(ctx, r, catalog.UserChange{Role: &role})
	}
}

// restrict blocks or demotes a user, and ends the grants that the user could use without a login,
// such as links. It returns grants.ErrKept for the last administrator, because a restored backup
// may not contain the administrator who replaced that one.
func restrict(ctx context.Context, r grants.Revocation, change catalog.UserChange) error {
	former, _, err := r.Catalog.UserByName(ctx, r.Grant.Subject)
	if err != nil {
		return err
	}
	// With KeepAdmins, the event repeats the last changes of a lost cluster node (a voter) on this
	// state. A thief may have made those changes, so they must not remove an administrator.
	if former.Role == catalog.Admin && r.Event.KeepAdmins {
		r.Log.Warn("keeping an administrator that the lost voter had removed", "user", former.Name)
		return grants.ErrKept
	}
	memberships, err := r.Catalog.Memberships(ctx, former.ID)
	if err != nil {
		return err
	}
	user := former
	user.Role = *cmp.Or(change.Role, &former.Role)
	user.Blocked = *cmp.Or(change.Blocked, &former.Blocked)
	if r.Event.Type == grants.Restore {
		// End the user's other grants before changing the account. If the order were reversed and
		// Depart failed, a repeated restore would skip this user, who is already blocked or
		// demoted. This order also covers the last administrator, who has left although the account
		// stays.
		if _, err := r.Depart(ctx, user, former.Role, memberships); err != nil {
			return err
		}
	}
	_, err = r.Catalog.UpdateUser(ctx, user.ID, change)
	if errors.Is(err, catalog.ErrLastAdmin) {
		r.Log.Warn("keeping the last administrator", "user", user.Name)
		return fmt.Errorf("%w: %w", grants.ErrKept, err)
	}
	if err != nil {
		return err
	}
	if r.Event.Type == grants.Restore {
		return nil // Depart has already run above
	}
	_, err = r.Depart(ctx, user, former.Role, memberships)
	return err
}

// revokePassword disables a password, and ends its logins. There are two exceptions for an
// administrator's password:
//   - Outside a restore, it is not revoked at all.
//   - In a restore with Event.KeepAdmins, it stays valid and only the logins end. The restore is
//     then repeating a password change that a thief may have made, which must not lock the owner
//     out.
func revokePassword(ctx context.Context, r grants.Revocation) error {
	user, hash, err := r.Catalog.UserByName(ctx, r.Grant.Subject)
	if err != nil {
		return err
	}
	isAdmin := auth.CanAdminister(user)
	if isAdmin && r.Event.Type != grants.Restore {
		return grants.ErrKept // there may be nobody else to set a new one
	}
	if !isAdmin || !r.Event.KeepAdmins {
		hash = disabledPassword
	}
	// Storing any hash ends the user's logins.
	_, err = r.Catalog.UpdateUser(ctx, user.ID, catalog.UserChange{PasswordHash: &hash})
	return err
}
