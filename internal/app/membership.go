package app

import (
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
	n.agent.AnnounceSite(func() discover.Site { return n.startup.AnnouncedSite(n.port("http")) })
	return n.revoker.Load()
}
