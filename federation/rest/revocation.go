package rest

import (
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/sys/effect/loss"
)

// UseGrants sets the registry of grants. A grant is access that works without a login, such as a
// secret link that a user could read, or a restream address that the user entered. The API revokes
// grants when their user loses access. UseGrants must be called before the first request.
func (a *API) UseGrants(r *grants.Registry) { a.grants = r }

// UseInventories makes changes that remove something from the inventories need a confirmation. It must
// be called before the first request.
func (a *API) UseInventories(all ...loss.Inventory) { a.server.Inventories = all }

// crewRevoker exists only for the signature of UseCrewRevoker.
type crewRevoker interface {
	RevokeChannel(ctx context.Context, channel int64, members []catalog.User) error
	RevokeVideo(ctx context.Context, v *catalog.Video, members []catalog.User) error
	RevokeAdmin(ctx context.Context, former catalog.User) error
	SuspendUnauthorized(ctx context.Context) error
}

// UseCrewRevoker has no effect.
//
// Deprecated: Use [API.UseGrants].
func (a *API) UseCrewRevoker(crewRevoker) {}

// revokeUser revokes the grants of a user who is being blocked or deleted, including those in the
// channels of the given crew memberships.
func (a *API) revokeUser(ctx context.Context, user catalog.User, memberships []catalog.CrewMember) (grants.Outcome, error) {
	user.Blocked = true // Depart expects this for a deleted user too
	return a.grants.Depart(ctx, user, user.Role, memberships)
}

// moveVideo applies a change that moves c.Video to another channel. Members of the old channel's
// crew lose access to the video unless they are also in the new crew, so their grants for the video
// are revoked.
func (c *call) moveVideo(change catalog.VideoChange) error {
	ctx, cancel := c.detachedContext()
	defer cancel()
	members, err := c.api.crewUsers(ctx, c.Video.Channel.ID)
	if err != nil {
		return err
	}
	members = slices.DeleteFunc(members, func(u catalog.User) bool { return u.Crew.Contains(*change.ChannelID) })
	revoke := func() (grants.Outcome, error) {
		if len(members) == 0 {
			return grants.Outcome{}, nil
		}
		return c.api.grants.Run(ctx, grants.Event{Type: grants.CrewLeft, Users: members, Stream: c.Video.LiveID()})
	}
	// Around revokes both before and after the move, to cover what a member reads in between.
	_, err = grants.Around(revoke, func() error {
		_, err := c.api.catalog.UpdateVideo(ctx, c.Video.UUID, change)
		return err
	})
	return err
}

// crewUsers lists the users who have joined a channel's crew.
func (a *API) crewUsers(ctx context.Context, channel int64) (users []catalog.User, err error) {
	crew, err := a.catalog.Crew(ctx, channel)
	if err != nil {
		return nil, err
	}
	for _, m := range crew {
		if !m.Accepted {
			continue
		}
		u, err := a.catalog.User(ctx, m.Account.UserID)
		if err != nil {
			return nil, err
		}
		users = append(users, u)
	}
	return users, nil
}
