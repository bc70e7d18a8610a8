package app

import (
	"net/http"

	"shoal/cluster/agent"
	"shoal/firmware/firstboot"
)

func attachFirstBoot(n *Node) error {
	if n.helper == nil {
		return nil
	}
	n.firstBoot = firstboot.New(firstboot.Options{
		Helper: n.helper, Catalog: n.catalog, Auth: n.auth, Cluster: n.agent, IsJoinRefused: agent.IsJoinRefused,
		Restart: n.requestRestart, Log: n.log,
	})
	n.health.Ready("setup", n.firstBoot.Ready)
	n.serve(task("first boot", n.firstBoot.Run))
	return nil
}

func (n *Node) redirectToWelcome(pages http.Handler) http.Handler {
	if n.firstBoot == nil {
		return pages
	}
	return n.firstBoot.RedirectToWelcome(pages)
}
