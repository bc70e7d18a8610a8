package app

import (
	"context"
	"net/http"

	setupfile "shoal/firmware/provision"
	"shoal/internal/admin/relayoffer"
	"shoal/relay/mesh"
	"shoal/relay/volunteer"
	"shoal/relay/volunteer/link"
	"shoal/relay/volunteer/pool"
)

// attachRelays sets up relays, which are volunteers' machines outside the cluster that forward
// public streams. It accepts their connections on the cluster's socket. It also adds the routes
// that turn an unused node into a relay.
func (n *services) attachRelays(meshServer *mesh.Server) {
	offer := relayoffer.Offer{
		Agent:     n.agent,
		Advertise: n.cfg.Cluster.Advertise,
		Library:   n.library,
		Hub:       n.hub,
		Lives:     n.lives,
		Languages: n.languages.Store,
		Captions:  n.captions,
		Gate:      n.gate,
		Line:      n.line,
		WebRTC:    n.webrtc,
	}
	o := pool.Options{
		Self: n.agent.ID(), Settings: n.siteConfig, Nodes: offer.Nodes, Peers: n.agent.OnlinePeers, Open: n.agent.Open,
		Streams: offer.Streams, Gate: n.gate, Mesh: meshServer, Obstacle: offer.Obstacle, Log: n.log, Metrics: n.metrics,
	}
	o.ServeCaptions = n.captions.ServeRelay
	// meshServer.STUN derives the STUN server's address from the host of a viewer's HTTP request. A
	// relay sends no such request, so build one with the host that the relay has dialed.
	o.STUN = func(dialed string) string { return meshServer.STUN(&http.Request{Host: dialed}) }
	if !n.agent.Standalone() {
		o.Port, o.ServeMedia = n.agent.Addr().Port, n.relay.ServeGuest
	}
	relays := pool.New(o)
	n.mount(relays)
	n.checks.Add(relays.Check(n.lives))
	n.mount(n.relayStore())
	if !n.agent.Standalone() {
		n.agent.Transport().HandleGuests(link.ALPN, relays.TLS, relays.Serve)
		n.agent.Transport().HandleTCPGuests(link.ALPN, relays.TLS, relays.ServeTCP)
		n.agent.Transport().HandleTCPGuests(link.MediaALPN, relays.TLS, relays.ServeTCP)
		n.agent.Handle(pool.StatusService, relays.ServeStatus)
		n.serve(untilCanceled("relays", relays.Run))
	}
}

// relayStore returns the store of the settings that turn this node into a relay.
func (n *database) relayStore() *volunteer.Store {
	return &volunteer.Store{Dir: n.cfg.Data, Restart: n.requestRestart, Unused: func(ctx context.Context) (bool, error) {
		pristine, err := n.catalog.IsPristine(ctx)
		return pristine && !n.agent.Several(), err
	}}
}

// relayTaskStore adapts volunteer.Store so that it can store the relay settings from an appliance's
// setup file.
type relayTaskStore struct{ store *volunteer.Store }

func (r relayTaskStore) Apply(ctx context.Context, task setupfile.RelayTask) error {
	if task.Stop {
		return r.store.Save(ctx, nil) // without settings, the machine is no longer a relay
	}
	return r.store.Update(ctx, volunteer.RelaySettings{Invitation: task.Invitation, UploadLimit: task.UploadLimit})
}
