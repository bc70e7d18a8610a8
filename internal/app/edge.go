package app

import (
	"path/filepath"

	"shoal/cluster/agent"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/fetch"
	"shoal/relay/edge"
)

// attachEdge sets up edge mode, in which the node is a caching proxy for other instances' streams.
// It is idle until an administrator adds an origin.
func (n *services) attachEdge() (*edge.Proxy, error) {
	roots, err := n.cfg.Federation.CertPool()
	if err != nil {
		return nil, err
	}
	private := n.cfg.Federation.PrivateNetworks
	proxy := edge.NewProxy(edge.ProxyOptions{
		Setting: siteconfig.Cached[edge.Setting](n.siteConfig, edge.SettingName),
		Fetch:   fetch.Options{UserAgent: "Shoal/" + n.opts.Version, Roots: roots, Private: private},
		Cache:   n.edgeCache,
		Cluster: edgeCluster{n.agent}, TotalsFile: filepath.Join(n.cfg.Data, "edge-totals.json"), Log: n.log,
	})
	n.onClose(proxy.Close)
	n.mux.Handle(edge.ProxyPrefix, proxy)
	n.agent.Handle(edge.Service, proxy.ServePeer)
	n.mount(proxy)
	return proxy, n.metrics.Register(proxy)
}

// edgeCluster implements edge.Cluster.
type edgeCluster struct{ *agent.Agent }

func (c edgeCluster) Self() string { return c.ID() }

func (c edgeCluster) Online() []string {
	if !c.Several() { // there are no other nodes
		return nil
	}
	return c.OnlineIDs()
}
