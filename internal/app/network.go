package app

import (
	"context"

	"shoal/cluster/state"
	"shoal/federation/rest"
	"shoal/firmware/machine"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/config"
	"shoal/internal/network/listen"
)

// attachNetworkSettings lets administrators change the node's network settings from the browser.
func (n *site) attachNetworkSettings(store *netconfig.Store) *netconfig.Service {
	node := netconfig.Node{
		ID: n.agent.ID(), BootID: n.bootID, Config: n.cfg, Port: n.port, Streams: n.runningStreams, Restart: n.requestRestart,
		FederationSuspended: n.federation.Suspended(), OnConfirmed: n.federation.ConfirmDomain, WasReached: n.internet.WasReached,
		Open: n.openListener, LockedBy: n.restartLockedBy(),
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

// openListener implements netconfig.Node.Open. The service's lock keeps two calls apart.
func (n *site) openListener(name string, cfg *config.Config) error {
	open := n.openWebRTC
	if name == "https" {
		open = n.openHTTPS
	}
	if err := open(context.Background(), cfg); err != nil {
		return err
	}
	n.log.Info("listening", name, n.Addr(name).String())
	if err := listen.WriteAddresses(n.cfg.Data, n.addrs.All()); err != nil {
		n.log.Warn("failed to update addresses.json", "error", err)
	}
	return nil
}

func (n *site) openWebRTC(ctx context.Context, cfg *config.Config) error {
	if err := n.listenWebRTC(ctx, cfg.WebRTC); err != nil {
		return err
	}
	n.internet.WebRTCTurnedOn()
	return nil
}

func (n *site) openHTTPS(ctx context.Context, cfg *config.Config) error {
	certificates, err := n.loadCertificates(cfg.TLS)
	if err != nil {
		return err
	}
	if err := n.listenHTTPS(ctx, cfg, n.http); err != nil {
		return err
	}
	n.startHTTPS(ctx, certificates)
	n.api.UseListeners(n.webListeners(cfg))
	n.internet.HTTPSTurnedOn()
	return nil
}

// webListeners describes the listeners of HTTP and HTTPS to the API.
func (n *core) webListeners(cfg *config.Config) rest.Listeners {
	return rest.Listeners{HTTP: n.addrPort("http"), HTTPS: n.addrPort("https"), LocalCA: cfg.TLS.LocalCA}
}

// restartLockedBy names what locks all settings that need a restart, or returns "".
func (n *core) restartLockedBy() string {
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
		WebRTC:     n.webrtc,
		ACME:       n.acme,
		NewManager: n.newACMEManager,
		LockedBy:   n.restartLockedBy(),
	}
	if !n.hasOwnDomain {
		node.InheritedURL = n.cfg.PublicURL
	}
	return internet.New(node)
}
