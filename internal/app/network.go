package app

import (
	"context"

	"shoal/federation/follows"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/internal/app/netconfig"
)

// attachNetworkSettings lets administrators change the node's network settings from the browser.
func (n *site) attachNetworkSettings(store *netconfig.Store) {
	node := netconfig.Node{
		ID: n.agent.ID(), BootID: n.bootID, Config: n.cfg, Port: n.port, Streams: n.runningStreams, Restart: n.requestRestart,
		FederationSuspended: n.federation.Suspended(), OnConfirmed: n.federation.ConfirmDomain,
		Domain: func(ctx context.Context) (string, error) {
			host, _, err := follows.New(n.cluster, n.cluster).Domain(ctx)
			return host, err
		},
		ClientID: func(ctx context.Context) (string, error) {
			client, err := rest.OAuthClient(ctx, n.catalog)
			return client.ClientID, err
		},
	}
	if n.acme != nil {
		node.Certificate = n.acme.Diagnose
	}
	if n.opts.DemoStream != "" { // a demo does not restart
		node.LockedBy = "shoal demo"
	}
	n.network = netconfig.NewService(store, node)
	n.mount(n.network)
	routes := machine.Forward(n.api, n.proxy, n.agent.ID(), n.agent.MayBeMember)
	n.mux.Handle(netconfig.Path, routes)
	n.mux.Handle(netconfig.Path+"/", routes)
}
