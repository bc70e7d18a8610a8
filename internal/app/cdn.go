package app

import (
	"net/http"

	"shoal/internal/api/cdn"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/hls"
)

// attachCDN serves a caching proxy. It returns a function that lists the proxy and the nodes that a
// request's page may connect to.
func (n *outputs) attachCDN() (servers func(*http.Request) []string) {
	proxy := cdn.New(n.siteConfig)
	n.mount(cdn.Routes)
	n.mux.Handle(cdn.Prefix, proxy.Origin(n.hls, hls.Prefix, func(uuid string) bool {
		return n.source.Gate.Admit(media.LiveID(uuid), "") == relay.Open
	}))
	return func(r *http.Request) []string {
		all := n.statusBoard.URLsFor(r)
		if url := proxy.Reachable(r); url != "" {
			all = append(all, url)
		}
		return all
	}
}
