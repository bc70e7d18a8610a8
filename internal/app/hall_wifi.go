package app

import (
	"net/http"

	"shoal/internal/admin/hallwifi"
	"shoal/internal/web"
)

// hall tells a watch page how its guest may reach the venue's node over the local network. It runs
// for each watch page.
func (n *services) hall(r *http.Request) web.Hall {
	origin, near := hallwifi.Find(r, hallwifi.Boards(n.agent, n.statusBoard))
	return web.Hall{Origin: origin, Near: near, Trusted: r.TLS == nil && n.internet.TrustedOrigin() != ""}
}
