package app

import (
	"context"
	"net/http"
	"slices"

	setupfile "shoal/firmware/provision"
	"shoal/internal/catalog"
	"shoal/internal/catalog/sharing"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/listen"
	"shoal/relay"
	"shoal/relay/mesh"
	"shoal/relay/volunteer"
	"shoal/relay/volunteer/link"
	"shoal/relay/volunteer/pool"
)

// attachRelays sets up relays, which are volunteers' machines outside the cluster that forward
// public streams. It accepts their connections on the cluster's socket. It also adds the routes
// that turn an unused node into a relay.
func (n *services) attachRelays(meshServer *mesh.Server) {
	o := pool.Options{
		Self: n.agent.ID(), Settings: n.siteConfig, Nodes: n.nodesForRelays, Peers: n.agent.OnlinePeers, Open: n.agent.Open,
		Streams: n.streamsForRelays, Gate: n.gate, Mesh: meshServer, Obstacle: n.relayObstacle, Log: n.log, Metrics: n.metrics,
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

// nodesForRelays lists the online media nodes that accept connections from relays, starting with
// this node.
func (n *database) nodesForRelays() (all []link.Peer) {
	if n.agent.Carries() { // this node serves media
		self := link.Peer{ID: n.agent.ID(), Addresses: n.cfg.Cluster.Advertise}
		if len(self.Addresses) == 0 { // a single node is not in the list of members
			self.Addresses = listen.ReachableAddrs(n.agent.Addr().IP, n.agent.Addr().Port)
		}
		all = append(all, self)
	}
	online, _ := n.agent.MediaNodes()
	for _, m := range online {
		if m.ID != n.agent.ID() {
			all = append(all, link.Peer{ID: m.ID, Addresses: m.Addresses})
		}
	}
	return all
}

// streamsForRelays lists the running streams, followed by the ended streams that viewers may still
// finish watching.
func (n *streams) streamsForRelays() (all []link.Stream) {
	add := func(id media.LiveID, state broadcast.State) {
		if v, ok := n.library.Video(string(id)); ok && !slices.ContainsFunc(all, func(s link.Stream) bool { return s.ID == id }) {
			_, held := n.hub.Stream(id)
			all = append(all, link.Stream{
				ID: id, Title: v.Name, State: state.String(), Unlisted: v.Privacy != catalog.Public, Held: held,
				Captions: n.captions.Languages(context.Background(), id), EmbeddedLanguage: n.captions.EmbeddedLanguage(id),
			})
		}
	}
	for _, s := range n.lives.Running() {
		add(s.ID, s.State)
	}
	for _, s := range n.hub.Streams() {
		// add skips the streams that are already listed, so only those that have ended remain.
		if relay.AdmittedWindow(n.gate, s, media.Main) != nil && !n.isLanguage(s.ID()) {
			add(s.ID(), broadcast.Ended)
		}
	}
	return all
}

// relayObstacle returns a code for what prevents the use of relays, or "" if nothing does.
func (n *streams) relayObstacle() string {
	switch {
	case n.agent.Standalone():
		return "standalone"
	case n.line.Sharing() != catalog.SharingOn && n.line.Sharing() != sharing.Auto:
		return "sharing"
	case !n.webrtc.IsOn():
		return "stun"
	}
	return ""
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
