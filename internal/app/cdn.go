package app

import (
	"net/http"

	"shoal/internal/api/cdn"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/hls"
)

// attachCDN mounts the routes for a caching proxy. The returned function lists the URLs that a page
// may access: those of the nodes and of the proxy.
func (n *outputs) attachCDN() (servers func(*http.Request) []string) {
	proxy := cdn.New(n.siteConfig)
	n.mount(cdn.Routes)
	// The proxy gets only the streams that the gate admits without a token.
	n.mux.Handle(cdn.Prefix, proxy.OriginHandler(n.hls, hls.Prefix, func(uuid string) bool {
		// The empty argument means that there is no token.
		return n.gate.Admit(media.LiveID(uuid), "") == relay.Open
	}))
	return func(r *http.Request) []string {
		all := n.statusBoard.URLsFor(r)
		if url := proxy.ReachableURL(r); url != "" {
			all = append(all, url)
		}
		trusted := n.internet.TrustedOrigin()
		if trusted != "" && r.TLS == nil { // a page served over HTTP tests this HTTPS origin before it switches to it
			all = append(all, trusted)
		}
		return all
	}
}
