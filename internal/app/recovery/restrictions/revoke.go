package restrictions

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/languages"
	"shoal/internal/event/secretlink"
	"shoal/internal/media"
	"shoal/relay/restream"
)

// revokeGrants revokes the grants with the given fingerprints.
func (t Target) revokeGrants(ctx context.Context, key siteKey, fingerprints map[string]bool) error {
	var revoked []grant
	err := t.Reader.Read(ctx, func(q state.Querier) error {
		return eachGrant(ctx, q, currentStreams, func(g grant) error {
			if fingerprints[g.fingerprint(key)] {
				revoked = append(revoked, g)
			}
			return nil
		})
	})
	for _, g := range revoked {
		t.Log.Info("revoking access again", "kind", g.kind.name, "subject", g.subject)
		revokeErr := g.kind.revoke(t, ctx, g)
		err = cmp.Or(err, catalog.IgnoreNotFound(revokeErr))
	}
	return err
}

func (g grant) stream() media.LiveID { return media.LiveID(g.subject) }

func (t Target) replaceStreamKey(ctx context.Context, g grant) error {
	_, err := t.Catalog.RotateKey(ctx, g.subject)
	if errors.Is(err, catalog.ErrDeclared) {
		return nil // the configuration file sets the key
	}
	return err
}

func (t Target) replaceLink(ctx context.Context, g grant) error {
	_, err := secretlink.Replace(ctx, t.Revoker.Settings, g.item, g.stream())
	return err
}

func (t Target) replaceInterpreterLinks(ctx context.Context, g grant) error {
	_, err := languages.ReplaceKeys(ctx, t.Revoker.Settings, g.stream())
	return err
}

func (t Target) replacePresenterPassword(ctx context.Context, g grant) error {
	old := stations.Presenter{Name: g.item, Password: g.version}
	if err := t.Revoker.Stations.RemovePresenter(ctx, g.stream(), old); err != nil {
		return err
	}
	_, err := t.Revoker.Stations.AddPresenter(ctx, g.stream(), old.Name)
	return err
}

// stopRestream pauses a target. That of a connected account cannot be resumed, so it is removed.
func (t Target) stopRestream(ctx context.Context, g grant) error {
	paused, err := streamconfig.Update(ctx, t.Revoker.Settings, g.stream(), restream.SettingName, func(s *restream.Setting, _ bool) bool {
		i := slices.IndexFunc(s.Targets, func(target restream.Target) bool { return target.ID == g.item })
		if i < 0 {
			return false
		}
		s.Targets[i].Paused = true
		return true
	})
	if err != nil || paused {
		return err
	}
	accounts := restream.NewAccounts(t.Revoker.Settings)
	return accounts.Remove(ctx, g.stream(), g.item)
}

func (t Target) disconnectAccount(ctx context.Context, g grant) error {
	return t.Publishing.Disconnect(ctx, g.subject)
}

func (t Target) revokeToken(ctx context.Context, g grant) error { return t.Catalog.Revoke(ctx, g.item) }

func (t Target) withdrawInvitation(ctx context.Context, g grant) error {
	type link = map[string]any
	_, err := siteconfig.Update(ctx, t.SiteConfig, g.subject, func(links *[]link) ([]link, error) {
		if links == nil {
			return nil, catalog.ErrNotFound
		}
		return slices.DeleteFunc(*links, func(l link) bool { return l["id"] == g.item }), nil
	})
	return err
}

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

// blockUser spares administrators, because the account that replaced one may not be in the backup.
func (t Target) blockUser(ctx context.Context, g grant) error {
	user, _, err := t.Catalog.UserByName(ctx, g.subject)
	if err != nil {
		return err
	}
	if err := t.revokeMemberships(ctx, user, 0); err != nil {
		return err
	}
	if user.Role == catalog.Admin {
		t.Log.Warn("a blocked or deleted administrator can log in again", "user", user.Name)
		return nil
	}
	_, err = t.Catalog.UpdateUser(ctx, user.ID, catalog.UserChange{Blocked: new(true)})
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
