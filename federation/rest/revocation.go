package rest

import (
	"context"
	"slices"

	"shoal/internal/catalog"
)

// crewRevoker ends the access that users have without their login: through the secret links that
// they could read, and the addresses that they entered.
type crewRevoker interface {
	RevokeChannel(ctx context.Context, channel int64, members []catalog.User) error
	RevokeVideo(ctx context.Context, v *catalog.Video, members []catalog.User) error
	RevokeAdmin(ctx context.Context, former catalog.User) error
	SuspendUnauthorized(ctx context.Context) error
}

// UseCrewRevoker sets what is called when crew members lose access to streams. It must be called before
// the first request.
func (a *API) UseCrewRevoker(r crewRevoker) { a.revoker = r }

// revokeAround calls revoke before and after a change that takes access away. If the first call fails,
// the request can be repeated. The second covers what was read or entered in between.
func revokeAround(revoke, change func() error) error {
	if err := revoke(); err != nil {
		return err
	}
	if err := change(); err != nil {
		return err
	}
	return revoke()
}

// revokeMemberships revokes what a user holds in the channels of the given memberships.
func (a *API) revokeMemberships(ctx context.Context, user catalog.User, memberships ...catalog.CrewMember) error {
	for _, m := range memberships {
		if !m.Accepted || a.revoker == nil {
			continue
		}
		if err := a.revoker.RevokeChannel(ctx, m.ChannelID, []catalog.User{user}); err != nil {
			return err
		}
	}
	return nil
}

// revokeUser revokes what a user holds in other users' channels, for a block or a deletion.
func (a *API) revokeUser(ctx context.Context, user catalog.User, memberships []catalog.CrewMember) error {
	if err := a.revokeMemberships(ctx, user, memberships...); err != nil {
		return err
	}
	user.Blocked = true
	return a.revokeRole(ctx, user, user.Role)
}

// revokeRole suspends the addresses that a changed user could enter only in the former role.
func (a *API) revokeRole(ctx context.Context, user catalog.User, former catalog.Role) error {
	switch {
	case a.revoker == nil:
		return nil
	case former == catalog.Admin:
		return a.revoker.RevokeAdmin(ctx, user)
	}
	// The request may repeat one that has failed after changing the role.
	return a.revoker.SuspendUnauthorized(ctx)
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
	revoke := func() error {
		if len(members) == 0 || c.api.revoker == nil {
			return nil
		}
		return c.api.revoker.RevokeVideo(ctx, &c.Video, members)
	}
	return revokeAround(revoke, func() error {
		_, err := c.api.catalog.UpdateVideo(ctx, c.Video.UUID, change)
		return err
	})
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
