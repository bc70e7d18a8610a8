package rest

import (
	"context"
	"errors"
	"net/http"

	"shoal/cluster/state"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/grants/access"
	"shoal/internal/catalog/playlists"
	"shoal/internal/sys/effect/loss"
)

// This file serves user management. c.User is the caller, and c.TargetUser is the user that the
// path names. A "grant" is a key, secret link or address that gives access or receives data. A
// user's grants must be revoked when the user is blocked, deleted or demoted. A "crew" is the users
// who run the streams of another user's channel.

func (a *API) userOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "listUsers", Method: "GET", Path: "/users", Access: api.Moderator, Summary: "List users."}, a.getUsers),
		handle(api.Operation{
			ID:      "createUser",
			Method:  "POST",
			Path:    "/users",
			Access:  api.Moderator,
			Summary: "Create a user with a temporary password.",
		}, a.postUser),
		handle(api.Operation{
			ID:      "getUser",
			Method:  "GET",
			Path:    "/users/{id}",
			Subject: api.UserSubject,
			Access:  api.Moderator,
			Summary: "Get a user.",
		}, a.getUser),
		handle(api.Operation{
			ID:       "updateUser",
			Method:   "PUT",
			Path:     "/users/{id}",
			Subject:  api.UserSubject,
			Access:   api.Moderator,
			Resource: userResource,
			Summary:  "Update a user. Changing the password or role logs out the user's sessions.",
		}, a.putUser),
		handle(api.Operation{
			ID:      "deleteUser",
			Method:  "DELETE",
			Path:    "/users/{id}",
			Subject: api.UserSubject,
			Access:  api.Moderator,
			Summary: "Delete a user and all their channels and videos.",
		}, a.deleteUser),
		handle(api.Operation{
			ID:      "blockUser",
			Method:  "POST",
			Path:    "/users/{id}/block",
			Subject: api.UserSubject,
			Access:  api.Moderator,
			Summary: "Block a user and end their broadcasts.",
		}, a.blockUser),
		handle(api.Operation{
			ID:      "unblockUser",
			Method:  "POST",
			Path:    "/users/{id}/unblock",
			Subject: api.UserSubject,
			Access:  api.Moderator,
			Summary: "Unblock a user.",
		}, a.unblockUser),
	}
}

// usersQuery is the query for listing users.
type usersQuery struct {
	page
	Sort    string `json:"sort" rule:"line,max=40" enum:"id,-id,username,-username,createdAt,-createdAt,role,-role,videoQuotaUsed,-videoQuotaUsed" default:"-createdAt"`
	Search  string `json:"search" rule:"line,max=255"`
	Blocked *bool  `json:"blocked"`
}

func (a *API) getUsers(c *call, q *usersQuery, _ *None) (shape.Page[shape.User], error) {
	f := catalog.UserFilter{Search: q.Search, Blocked: q.Blocked, Sort: q.Sort}
	f.Start, f.Count = q.bounds()
	users, total, err := a.catalog.Users(c.Context(), f)
	return pageReply(&q.page, withTotal, total, users, c.userOf), err
}

// userOf converts a user, without channels.
func (c *call) userOf(u *catalog.User) shape.User {
	return shape.User{
		ID: u.ID, Username: u.Name, Email: shape.Text(u.Email), Theme: "instance-default", EmailVerified: u.Email != "",
		NSFWPolicy: "display", AutoPlayVideo: true,
		Role:       shape.Named(shape.Roles, int64(u.Role)),
		VideoQuota: u.Quota, VideoQuotaDaily: u.DailyQuota,
		NoInstanceConfigWarning: true, NoWelcomeModal: true, NoAccountSetupWarning: true,
		Blocked: u.Blocked, BlockedReason: shape.Text(u.Reason),
		Account: c.accountOf(&u.Account), VideoChannels: []shape.Channel{},
		CreatedAt: u.Created, SpecialPlaylists: []shape.SpecialPlaylist{},
		Shoal: shape.UserExtra{MustChange: u.MustChange},
	}
}

// fullUser converts a user, with channels, special playlists and storage usage.
func (c *call) fullUser(u *catalog.User) (shape.User, error) {
	reply := c.userOf(u)
	channels, err := c.channelsOf(u)
	if err != nil {
		return reply, err
	}
	for i := range channels {
		reply.VideoChannels = append(reply.VideoChannels, c.channelOf(&channels[i]))
	}
	// Find the user's built-in Watch later playlist. Hidden includes playlists that are not public.
	watchLater := true
	filter := playlists.Filter{Account: u.Account.ID, Hidden: true, Later: &watchLater, Count: 1}
	special, _, err := c.api.Playlists.List(c.Context(), filter)
	if err != nil {
		return reply, err
	}
	for _, p := range special {
		reply.SpecialPlaylists = append(reply.SpecialPlaylists, shape.SpecialPlaylist{ID: p.ID, Name: p.Name, Type: playlistWatchLater})
	}
	total, today, err := c.api.catalog.UsedBytes(c.Context(), u.ID)
	reply.VideoQuotaUsed, reply.VideoQuotaUsedDaily = &total, &today
	return reply, err
}

func (a *API) getUser(c *call, _ *None, _ *None) (shape.User, error) {
	return c.fullUser(&c.TargetUser)
}

func (a *API) postUser(c *call, _ *None, b *shape.NewUser) (reply shape.CreatedUser, err error) {
	role := valueOr(optionalEnum[catalog.Role](b.Role), catalog.RegularUser)
	if err := c.checkNewRole(role); err != nil {
		return reply, err
	}
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return reply, err
	}
	details := catalog.NewUser{
		Name: b.Username, Email: b.Email, Role: role, MustChange: true,
		Quota: valueOr(b.VideoQuota, settings.Users.Quota), DailyQuota: valueOr(b.VideoQuotaDaily, settings.Users.DailyQuota),
	}
	// Set the channel's handle only if it differs from the default, because older nodes cannot
	// apply a command with a custom handle.
	if name := valueOr(b.ChannelName, ""); name != b.Username+"_channel" {
		details.Channel = name
	}
	if details.PasswordHash, err = a.auth.Hash(c.Context(), b.Password); err != nil {
		return reply, err
	}
	u, err := a.catalog.CreateUser(c.Context(), details)
	if errors.Is(err, state.ErrNotYet) {
		details.Channel = "" // until all nodes are upgraded, the channel gets the default handle
		u, err = a.catalog.CreateUser(c.Context(), details)
	}
	c.Audit("account "+u.Name, "")
	reply.User.ID, reply.User.Account.ID = u.ID, u.Account.ID
	return reply, err
}

// checkNewRole rejects a caller who may not give someone a role.
func (c *call) checkNewRole(role catalog.Role) error {
	if !auth.CanGrant(*c.User, role) {
		return api.CodeErrorf(http.StatusForbidden, api.CodeAdminRequired, "Only administrators can create moderators and administrators.")
	}
	// An API token may not create an administrator. That account could set the password of the
	// token's owner, and would keep its access after the token was revoked.
	if role == catalog.Admin {
		return c.RequireLogin("create an administrator")
	}
	return nil
}

func (a *API) putUser(c *call, _ *None, b *shape.UserChange) (None, error) {
	change := catalog.UserChange{Email: b.Email, Quota: b.VideoQuota, DailyQuota: b.VideoQuotaDaily}
	change.Role = optionalEnum[catalog.Role](b.Role)
	if change.Role != nil && *change.Role != c.TargetUser.Role {
		if err := c.checkNewRole(*change.Role); err != nil {
			return None{}, err
		}
	}
	changesLogin := b.Password != nil || b.Email != nil && *b.Email != c.TargetUser.Email
	if changesLogin && c.TargetUser.Role == catalog.Admin {
		if err := c.RequireLogin("change an administrator's password or email address"); err != nil {
			return None{}, err
		}
	}
	if b.Password != nil {
		hash, err := a.auth.Hash(c.Context(), *b.Password)
		if err != nil {
			return None{}, err
		}
		// A password that someone else has set is only temporary.
		mustChange := c.TargetUser.ID != c.User.ID
		change.PasswordHash, change.MustChange = &hash, &mustChange
	}
	ctx, cancel := c.detachedContext()
	defer cancel()
	updated, err := a.catalog.UpdateUser(ctx, c.TargetUser.ID, change)
	if err != nil {
		return None{}, err
	}
	if change.Role == nil || updated.Role == catalog.Admin {
		return None{}, nil
	}
	updated.Crew = c.TargetUser.Crew // UpdateUser's result lacks the user's crews
	// The user may have lost the administrator role, so revoke the grants that needed that role.
	// The nil is the list of crew memberships to end: a change of role ends none.
	formerRole := c.TargetUser.Role
	_, err = a.grants.Depart(ctx, updated, formerRole, nil)
	return None{}, err
}

func (a *API) deleteUser(c *call, _ *None, _ *None) (None, error) {
	if c.TargetUser.ID == c.User.ID {
		return None{}, api.CodeErrorf(http.StatusBadRequest, codeDeleteSelf,
			"You cannot delete your own account. Ask another administrator.")
	}
	ctx, cancel := c.detachedContext()
	defer cancel()
	ctx, err := loss.CheckAhead(ctx, func(ctx context.Context) error {
		_, err := a.catalog.DeleteUser(ctx, c.TargetUser.ID)
		return err
	})
	if err != nil {
		return None{}, err
	}
	memberships, err := a.catalog.Memberships(ctx, c.TargetUser.ID)
	if err != nil {
		return None{}, err
	}
	// The user may know secrets, such as secret links, that would still work after the deletion.
	// grants.Around calls revoke before the deletion, so that a failed request can be repeated. It
	// calls revoke again afterwards, to cover any secret that the user has read in between.
	revoke := func() (grants.Outcome, error) { return a.revokeUser(ctx, c.TargetUser, memberships) }
	_, err = grants.Around(revoke, func() error {
		removed, err := a.catalog.DeleteUser(ctx, c.TargetUser.ID)
		if err == nil {
			a.removeFiles(removed)
		}
		return err
	})
	if err != nil {
		return None{}, err
	}
	// Forget deletes the user's mutes.
	return None{}, a.Moderator.Moderation.Forget(ctx, c.TargetUser.ID)
}

func (a *API) blockUser(c *call, _ *None, b *shape.Block) (None, error) {
	_, err := a.block(c, b)
	return None{}, err
}

// blockAndReport is like blockUser, and also replies with what happened to the user's grants.
func (a *API) blockAndReport(c *call, _ *None, b *shape.Block) (access.Outcome, error) {
	outcome, err := a.block(c, b)
	if err != nil {
		return access.Outcome{}, err
	}
	return access.DescribeOutcome(c.Context(), a.grants, outcome)
}

// block blocks c.TargetUser, and ends that user's grants and broadcasts.
func (a *API) block(c *call, b *shape.Block) (outcome grants.Outcome, err error) {
	if c.TargetUser.ID == c.User.ID {
		return outcome, api.CodeErrorf(http.StatusBadRequest, codeBlockSelf, "You cannot block yourself.")
	}
	c.Audit("", b.Reason) // the empty target defaults to the user in the path
	ctx, cancel := c.detachedContext()
	defer cancel()
	blocked := true
	if _, err := a.catalog.UpdateUser(ctx, c.TargetUser.ID, catalog.UserChange{Blocked: &blocked, Reason: &b.Reason}); err != nil {
		return outcome, err
	}
	memberships, err := a.catalog.Memberships(ctx, c.TargetUser.ID)
	if err == nil {
		outcome, err = a.revokeUser(ctx, c.TargetUser, memberships)
	}
	// End the user's own broadcasts even if revoking the grants has failed.
	for _, s := range a.Lives.Running() {
		if s.Owner == c.TargetUser.ID {
			if err := a.endLive(ctx, s.ID); err != nil {
				return outcome, err
			}
		}
	}
	return outcome, err
}

func (a *API) unblockUser(c *call, _ *None, _ *None) (None, error) {
	blocked := false
	_, err := a.catalog.UpdateUser(c.Context(), c.TargetUser.ID, catalog.UserChange{Blocked: &blocked})
	return None{}, err
}
