package restrictions

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/federation/webhooks"
	"shoal/ingest/pull"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/languages"
	"shoal/internal/event/secretlink"
	"shoal/internal/media"
	"shoal/relay/restream"
	"shoal/relay/volunteer/pool"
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

func (t Target) removeSource(ctx context.Context, g grant) error {
	return t.Revoker.Settings.Delete(ctx, g.stream(), g.item)
}

func (t Target) muteSource(ctx context.Context, g grant) error {
	_, err := streamconfig.Update(ctx, t.Revoker.Settings, g.stream(), pull.Name, func(s *pull.Setting, _ bool) bool {
		s.Mute = true
		return true
	})
	return err
}

func (t Target) disableWebhook(ctx context.Context, g grant) error {
	return t.Webhooks.Update(ctx, g.subject, webhooks.Change{Enabled: new(false)})
}

func (t Target) revokeRelay(ctx context.Context, g grant) error {
	return pool.Revoke(ctx, t.SiteConfig, g.item)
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
