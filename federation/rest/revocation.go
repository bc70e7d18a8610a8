package rest

import (
	"context"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
)

// UseGrants sets the registry that ends the access that users have without their login: through the
// secret links that they could read, and the addresses that they entered. It must be called before the
// first request.
func (a *API) UseGrants(r *grants.Registry) { a.grants = r }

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

// revokeUser revokes what a user holds in other users' channels, for a block or a deletion.
func (a *API) revokeUser(ctx context.Context, user catalog.User, memberships []catalog.CrewMember) (grants.Outcome, error) {
	user.Blocked = true
	return a.grants.Depart(ctx, user, user.Role, memberships)
}

// moveVideo applies a change of channel, which takes c.Video away from the members who are not in the
// new channel's crew.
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
