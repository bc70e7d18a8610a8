package app

import (
	"context"
	"net/http"
	"path/filepath"

	"shoal/cluster/agent"
	"shoal/federation/rest"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/fetch"
	"shoal/relay/edge"
)

const edgeSetting = "edge"

// attachEdge sets up edge mode, which is idle until an administrator adds an origin.
func attachEdge(n *Node) error {
	roots, err := n.cfg.Federation.Pool()
	if err != nil {
		return err
	}
	private := n.cfg.Federation.Private
	proxy := edge.NewProxy(edge.ProxyOptions{
		Setting: siteconfig.Cached[edge.Setting](n.siteConfig, edgeSetting),
		Fetch:   fetch.Options{UserAgent: "Shoal/" + n.opts.Version, Roots: roots, Private: private},
		Cache:   n.edgeCache,
		Cluster: edgeCluster{n.agent}, TotalsFile: filepath.Join(n.cfg.Data, "edge-totals.json"), Log: n.log,
	})
	n.edge = proxy
	n.onClose(proxy.Close)
	n.mux.Handle(edge.ProxyPrefix, proxy)
	n.agent.Handle(edge.Service, proxy.ServePeer)
	n.mountSetting(rest.SiteSetting[edge.Setting, edge.Setting, edge.Setting]{
		Name: edgeSetting, Summary: "origins and budget of edge mode",
		Save: func(_ context.Context, in edge.Setting, _ *edge.Setting) (edge.Setting, error) {
			s, invalid := in.Normalize(len(private) > 0)
			if invalid != nil {
				return s, rest.Invalid(invalid.Field, invalid.Text)
			}
			return s, nil
		},
		Show: func(s edge.Setting) edge.Setting { return s },
	})
	n.mountSetting(rest.AdminCall[rest.None, edge.Status]{
		ID: "getEdgeStatus", Method: http.MethodGet, Path: "/edge", Summary: "Get the traffic, problems and nginx lines of each edge origin.",
		Run: func(r *http.Request, _ rest.None) (edge.Status, error) {
			publicURL, err := n.api.Origin(r)
			if err != nil {
				return edge.Status{}, err
			}
			return proxy.Status(r.Context(), publicURL)
		},
	})
	return n.metrics.Register(proxy)
}

// edgeCluster implements edge.Cluster.
type edgeCluster struct{ *agent.Agent }

func (c edgeCluster) Self() string { return c.ID() }

func (c edgeCluster) Online() (ids []string) {
	if !c.Several() {
		return nil
	}
	online, _ := c.MediaNodes()
	for _, m := range online {
		ids = append(ids, m.ID)
	}
	return ids
}
