package app

import (
	"context"

	"shoal/cluster/state"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
)

// attachNetworkSettings lets administrators change the node's network settings from the browser.
func (n *site) attachNetworkSettings(store *netconfig.Store) *netconfig.Service {
	node := netconfig.Node{
		ID: n.agent.ID(), BootID: n.bootID, Config: n.cfg, Port: n.port, Streams: n.runningStreams, Restart: n.requestRestart,
		FederationSuspended: n.federation.Suspended(), OnConfirmed: n.federation.ConfirmDomain, WasReached: n.internet.WasReached,
		Domain: func(ctx context.Context) (string, error) {
			host, _, err := n.follows.Domain(ctx)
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
	node.LockedBy = n.networkLockedBy()
	service := netconfig.NewService(store, node)
	n.mount(service)
	n.mount(n.internet)
	n.api.UseCertifiedNames(n.internet.Names, n.acme != nil)
	routes := machine.Forward(n.api, n.proxy, n.agent.ID(), n.agent.MayBeMember)
	n.mux.Handle(netconfig.Path, routes)
	n.mux.Handle(netconfig.Path+"/", routes)
	n.mux.Handle(netconfig.Path+"/internet", n.requireNodeVersion(state.CommandSet050, routes))
	return service
}

// networkLockedBy names what locks all network settings, or returns "".
func (n *core) networkLockedBy() string {
	if n.opts.Demo != nil { // a demo does not restart
		return "shoal demo"
	}
	return ""
}

// newInternet builds the service behind Admin > Reach people at home.
func (n *identity) newInternet() *internet.Service {
	node := internet.Node{
		Config:     n.cfg,
		BootID:     n.bootID,
		Log:        n.log,
		Auth:       n.auth,
		HTTPPort:   n.port("http"),
		HTTPS:      n.http.secure,
		HTTPSPort:  n.port("https"),
		WebRTC:     n.webrtc,
		WebRTCPort: n.port("webrtc"),
		ACME:       n.acme,
		NewManager: n.newACMEManager,
		LockedBy:   n.networkLockedBy(),
	}
	if !n.hasOwnDomain {
		node.InheritedURL = n.cfg.PublicURL
	}
	return internet.New(node)
}
