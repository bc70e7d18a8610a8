package restrictions

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"shoal/internal/catalog"
)

// disabledPassword is not a valid hash, so no password matches it.
const disabledPassword = "disabled"

func (t Target) removeFromCrew(ctx context.Context, g grant) error {
	channel, channelErr := strconv.ParseInt(g.item, 10, 64)
	member, memberErr := strconv.ParseInt(g.version, 10, 64)
	user, _, err := t.Catalog.UserByName(ctx, g.subject)
	if err := cmp.Or(channelErr, memberErr, err); err != nil {
		return err
	}
	if err := t.revokeMemberships(ctx, user, channel); err != nil {
		return err
	}
	return t.Catalog.RemoveCrew(ctx, member)
}

func (t Target) blockUser(ctx context.Context, g grant) error {
	user, _, err := t.Catalog.UserByName(ctx, g.subject)
	if err != nil {
		return err
	}
	if err := t.revokeMemberships(ctx, user, 0); err != nil {
		return err
	}
	user.Blocked = true
	return t.restrictUser(ctx, user, user.Role)
}

func demoteTo(role catalog.Role) func(Target, context.Context, grant) error {
	return func(t Target, ctx context.Context, g grant) error {
		user, _, err := t.Catalog.UserByName(ctx, g.subject)
		if err != nil {
			return err
		}
		former := user.Role
		user.Role = role
		return t.restrictUser(ctx, user, former)
	}
}

// restrictUser stores a user's role and block. It spares the last administrator, whose successor is not
// in the backup.
func (t Target) restrictUser(ctx context.Context, user catalog.User, former catalog.Role) error {
	if former == catalog.Admin {
		if t.KeepAdmins {
			t.Log.Warn("keeping an administrator that the lost voter had removed", "user", user.Name)
			return nil
		}
		if err := t.Revoker.RevokeAdmin(ctx, user); err != nil {
			return err
		}
	}
	_, err := t.Catalog.UpdateUser(ctx, user.ID, catalog.UserChange{Role: &user.Role, Blocked: &user.Blocked})
	if errors.Is(err, catalog.ErrLastAdmin) {
		t.Log.Warn("keeping a former administrator, because the backup has no other", "user", user.Name)
		return nil
	}
	return err
}

// revokePassword disables a password that was replaced, and ends its logins. After a promotion, an
// administrator keeps the password, because a thief may have replaced it.
func (t Target) revokePassword(ctx context.Context, g grant) error {
	user, hash, err := t.Catalog.UserByName(ctx, g.subject)
	if err != nil {
		return err
	}
	if !t.KeepAdmins || user.Role != catalog.Admin || user.Blocked {
		hash = disabledPassword
	}
	// Storing any hash ends the user's logins.
	_, err = t.Catalog.UpdateUser(ctx, user.ID, catalog.UserChange{PasswordHash: &hash})
	return err
}

// revokeMemberships ends a crew member's access without a login to one channel, or to all for 0.
func (t Target) revokeMemberships(ctx context.Context, user catalog.User, channel int64) error {
	memberships, err := t.Catalog.Memberships(ctx, user.ID)
	for _, m := range memberships {
		if m.Accepted && (channel == 0 || m.ChannelID == channel) {
			err = cmp.Or(err, t.Revoker.RevokeChannel(ctx, m.ChannelID, []catalog.User{user}))
		}
	}
	return err
}
