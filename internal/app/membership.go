package app

import (
	"context"
	"slices"
	"strings"
	"time"

	"shoal/cluster/admin"
	"shoal/cluster/discover"
	"shoal/ingest/pull"
	"shoal/internal/admin/alerts"
	"shoal/internal/admin/heartbeat"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/stations"
	"shoal/internal/event/controllink"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/network/acme"
	"shoal/relay/restream"
	"shoal/relay/volunteer/pool"
)

// attachMembership adds the routes with which administrators join a cluster, add nodes and revoke a
// node's access.
func (n *services) attachMembership() error {
	n.revoker = &admin.Revoker{Agent: n.agent, Data: n.cfg.Data, Uses: n.usesSecret, Restart: n.requestRestart, Log: n.log}
	service := n.admin()
	service.ReplaceLinks = n.crewRevoker().ReplaceAllLinks
	service.RevokeRelays = func(ctx context.Context) error { return pool.RevokeAll(ctx, n.siteConfig) }
	rollover := acme.NewRollover(acme.Config{Directory: n.cfg.TLS.Directory, Roots: n.cfg.TLS.Roots}, n.cluster, n.cluster, n.log)
	service.ReplaceACMEKeys = rollover.Request
	n.serve(task("account keys", rollover.Run))
	n.revoker.Forget, n.revoker.ReplaceSecrets = service.Forget, service.ReplaceSecrets
	n.mount(n.revoker)
	n.serve(untilCanceled("revocation", n.revoker.Run))
	n.mount(admin.JoinRoutes{Service: n.admin()})
	n.agent.AnnounceSite(n.announcedSite)
	return n.revoker.Load()
}

// usesSecret reports whether the instance stores any secret for an item of the revocation
// checklist. That checklist names the secrets that a revoked node knew and that should be replaced.
// usesSecret returns true if the lookup fails.
func (n *database) usesSecret(ctx context.Context, item string) bool {
	hasSetting := func(name string) bool {
		all, err := n.settings.List(ctx, name)
		return err != nil || len(all) > 0
	}
	hasSecret := func(prefix string) bool {
		names, err := n.catalog.SecretNames(ctx)
		return err != nil || slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	switch item {
	case admin.ItemRelays:
		hasRelays, err := pool.HasRelays(ctx, n.siteConfig)
		return err != nil || hasRelays
	case admin.ItemPresenters:
		found, err := n.stations.HasPresenters(ctx)
		return err != nil || found
	case admin.ItemEmail:
		s, err := siteconfig.Get[alerts.Setting](ctx, n.siteConfig, alerts.SettingName)
		return err != nil || s != nil && s.Password != ""
	case admin.ItemRestream:
		return hasSetting(restream.SettingName)
	case admin.ItemPublishing:
		logins, err := n.publications().Logins(ctx)
		return err != nil || len(logins) > 0
	case admin.ItemLanguages:
		return hasSetting(languages.SettingName)
	case admin.ItemCaptions:
		return hasSetting(livecaptions.SettingName)
	case admin.ItemControl:
		return hasSetting(controllink.SettingName)
	case admin.ItemHeartbeat:
		s, err := siteconfig.Get[heartbeat.Setting](ctx, n.siteConfig, heartbeat.SettingName)
		return err != nil || s != nil
	case admin.ItemCameras:
		return hasSetting(pull.Name) || hasSetting(stations.ScheduleSetting)
	case admin.ItemLocalCA:
		return hasSecret("tls.ca")
	case admin.ItemFederation:
		return hasSecret("federation.")
	case admin.ItemWebhooks:
		all, err := n.webhooks.List(ctx)
		return err != nil || len(all) > 0
	}
	return true
}

// announcedSite returns the name and port that mDNS announces to nodes that could join. It returns
// the zero value if this node's own first-run setup has not been done.
func (n *database) announcedSite() discover.Site {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	settings, err := n.catalog.Settings(ctx)
	pristine, _ := n.catalog.IsPristine(ctx)
	if err != nil || pristine && !settings.SetUp && !n.agent.Several() {
		return discover.Site{}
	}
	return discover.Site{Name: settings.Name, HTTPPort: int(n.port("http"))}
}
