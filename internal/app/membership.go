package app

import (
	"context"
	"time"

	"shoal/cluster/admin"
	"shoal/cluster/discover"
)

// attachMembership adds the routes with which administrators join a cluster, add nodes and revoke a
// node's access.
func (n *services) attachMembership() error {
	steps := n.admin() // has no Revoker yet, which these two methods do not need
	n.revoker = &admin.Revoker{
		Agent:          n.agent,
		Data:           n.cfg.Data,
		Forget:         steps.Forget,
		ReplaceSecrets: steps.ReplaceSecrets,
		Grants:         n.grants,
		Restart:        n.requestRestart,
		Log:            n.log,
	}
	n.mount(n.revoker)
	n.serve(untilCanceled("revocation", n.revoker.Run))
	n.mount(admin.JoinRoutes{Service: n.admin()})
	n.agent.AnnounceSite(n.announcedSite)
	return n.revoker.Load()
}

// announcedSite returns the name and port that mDNS announces to nodes that could join. It returns
// the zero value if this node's own first-run setup has not been done.
func (n *database) announcedSite() discover.Site {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	settings, err := n.catalog.Settings(ctx)
	if err != nil {
		return discover.Site{}
	}
	pristine, _ := n.catalog.IsPristine(ctx)
	// The node is unused: it has no content, has not been set up, and has no other members.
	if pristine && !settings.SetUp && !n.agent.Several() {
		return discover.Site{}
	}
	return discover.Site{Name: settings.Name, HTTPPort: int(n.port("http"))}
}
