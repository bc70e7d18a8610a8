package app

import (
	"net"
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
		Cache:   n.edgeCache, Disk: n.edgeDisk, LookupIP: net.DefaultResolver.LookupNetIP,
		CertificateValid: func(host string) bool {
			// A certificate counts as invalid only if ACME has failed and there is no earlier one.
			return n.acme == nil || n.acme.RenewalErrors()[host] == nil || n.acme.HasCertificate(host)
		},
		Cluster: edgeCluster{n.agent}, TotalsFile: filepath.Join(n.cfg.Data, "edge-totals.json"), Log: n.log,
	})
	n.onClose(proxy.Close)
	n.serve(untilCanceled("edge disk cache", proxy.Run))
	n.mux.Handle(edge.ProxyPrefix, proxy)
	n.agent.Handle(edge.Service, proxy.ServePeer)
	n.mount(proxy)
	return proxy, n.metrics.Register(proxy)
}

// edgeDisk puts the cache of replays on the recordings disk.
func (n *services) edgeDisk() edge.Disk {
	if n.store.Err() != nil {
		return edge.Disk{}
	}
	return edge.Disk{Dir: filepath.Join(n.cfg.Data, "recordings", ".edge-cache"), Spare: n.store.Disk().Spare(), SDCard: n.store.OnSDCard()}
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
