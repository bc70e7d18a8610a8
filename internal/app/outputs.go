package app

import (
	"cmp"
	"io/fs"
	"net/http"

	"shoal/cluster/state"
	"shoal/federation/rest"
	"shoal/internal/admin/admission"
	"shoal/internal/admin/heldstreams"
	"shoal/internal/admin/playback"
	"shoal/internal/admin/replaydetails"
	"shoal/internal/live/titles"
	"shoal/relay/edge"
	"shoal/relay/hls"
	"shoal/relay/icecast"
	"shoal/relay/lookup"
	"shoal/relay/mesh"
	"shoal/relay/moq"
	"shoal/relay/vod"
	"shoal/relay/webtransport"
	"shoal/relay/whep"
	"shoal/segmenter/cmaf"
)

const (
	// spareQUICConnections is room for WebTransport connections that are opening or closing.
	spareQUICConnections = 64
	// memoryPerQUICConnection, in bytes, turns the memory budget into a limit on WebTransport
	// connections. They need their own limit because they exist before a viewer is admitted.
	memoryPerQUICConnection = 1 << 20
)

// outputs holds the servers that deliver media to viewers.
type outputs struct {
	*services
	replays      *vod.Server
	hls          *hls.Server
	whep         *whep.Server // nil if WHEP is off; also needs WebRTC to be on
	mesh         *mesh.Server
	edge         *edge.Proxy
	moq          *moq.Server          // nil if push playback is off
	webtransport *webtransport.Server // nil if WebTransport is off
	radio        *icecast.Server      // nil if /listen is off
	radioFeeds   *icecast.Server      // the same server, but never nil
	playback     playback.Endpoints
	held         heldstreams.Reporter
}

func newOutputs(s *services) (_ *outputs, err error) {
	n := &outputs{services: s}
	if n.replays, n.hls, err = s.attachHLS(); err != nil {
		return nil, err
	}
	if n.whep, err = s.attachWHEP(); err != nil {
		return nil, err
	}
	if n.mesh, err = s.attachP2P(); err != nil {
		return nil, err
	}
	s.attachRelays(n.mesh)
	if n.edge, err = s.attachEdge(); err != nil {
		return nil, err
	}
	n.moq, n.webtransport = s.attachMoQ()
	n.radioFeeds = s.attachRadio()
	if n.cfg.Radio.MaxListeners > 0 {
		n.radio = n.radioFeeds
	}
	n.playback = playback.Endpoints{
		Catalog:      n.catalog,
		Hub:          n.hub,
		Source:       &n.source,
		Capacity:     n.capacity,
		Internet:     n.internet,
		WebRTC:       n.webrtc,
		WHEP:         n.whep,
		MoQ:          n.moq,
		WebTransport: n.webtransport,
	}
	n.held = heldstreams.Reporter{Hub: n.hub, Relay: n.relay, Languages: n.languages.Store, Audience: n.audience, Mesh: n.mesh}
	n.later.outputs.Bind(n)
	return n, nil
}

// attachHLS serves live streams, replays and downloads.
func (n *services) attachHLS() (*vod.Server, *hls.Server, error) {
	recordings := lookup.Recordings{Self: n.agent.ID(), Library: n.library, Catalog: n.catalog, Lives: n.lives, Replicas: n.replicas}
	replays, err := vod.New(recordings, n.source.Lives, n.gate, n.log, n.metrics)
	if err != nil {
		return nil, nil, err
	}
	replays.EnableForwarding(n.replicas) // forwards requests for recordings on other nodes
	details := replaydetails.Source{Catalog: n.catalog, Library: n.library, Talks: n.talks}
	replays.ListCaptions(details.Captions)
	replays.TagDownloads(details.Tags)
	replays.AwaitUpgrade(n.upgradedTo(state.CommandSet070))
	server, err := hls.New(n.source.Lives, n.gate, replays, n.cfg.HLS, n.metrics)
	if err != nil {
		return nil, nil, err
	}
	server.Steer(n.pathways)
	replays.Steer(n.pathways)
	server.Limit(n.source.Capacity)
	server.CountPlayers(admission.HLSListeners{Stations: n.stations, Audience: n.audience})
	// The cache of replays' playlists gets 1/64 of the memory budget, up to 64 MiB.
	playlistCacheBytes := min(n.cfg.Limits.MemoryBytes()/64, 64<<20)
	replays.Limit(n.source.Capacity, playlistCacheBytes)
	replays.PaceDownloads(n.admission.PaceDownload)
	n.mux.Handle(hls.Prefix, server)
	n.mux.Handle(vod.DownloadPrefix, replays)
	n.mux.Handle(vod.WebVideoPrefix, replays)
	n.mux.Handle(vod.WebVideoDownloadPrefix, replays)
	return replays, server, nil
}

// attachWHEP serves live streams over WebRTC.
func (n *streams) attachWHEP() (*whep.Server, error) {
	if n.cfg.WHEP.MaxConnections == 0 {
		return nil, nil
	}
	server, err := whep.New(whep.Options{
		Config: n.cfg.WHEP, Source: &n.source, Endpoint: n.webrtc, Sandbox: n.sandbox, Log: n.log, Metrics: n.metrics,
	})
	if err != nil {
		return nil, err
	}
	n.mux.Handle(whep.Prefix, n.webrtc.WhileOn(server))
	n.serve(onStop("whep", server.Close))
	return server, nil
}

// attachMoQ sets up push playback (Media over QUIC), which sends live streams over WebSocket and,
// if configured, WebTransport.
func (n *streams) attachMoQ() (*moq.Server, *webtransport.Server) {
	if n.cfg.MoQ.MaxConnections == 0 {
		return nil, nil
	}
	server := moq.New(moq.Options{Config: n.cfg.MoQ, Source: &n.source, InitSegment: cmaf.Init, Log: n.log, Metrics: n.metrics})
	n.mux.Handle(moq.Prefix, server)
	if n.webtransportUDP == nil {
		return server, nil
	}
	limit := int(min(int64(n.cfg.MoQ.MaxConnections), n.cfg.Limits.MemoryBytes()/memoryPerQUICConnection)) + spareQUICConnections
	// The limit for each client address equals the total limit, so only the total applies.
	o := webtransport.Options{
		Conn:     n.webtransportUDP,
		Sessions: server,
		Places:   n.listenMetrics.NewConnLimiter("webtransport", limit, limit),
	}
	o.TLS = n.trustedTLS() // Chromium's QUIC accepts only public certificate authorities
	quic := webtransport.New(o)
	n.mux.Handle(webtransport.HashPattern, http.HandlerFunc(quic.ServeHash))
	return server, quic
}

// attachRadio serves radio listeners, and receives track titles from other nodes.
func (n *services) attachRadio() *icecast.Server {
	n.agent.Handle(titles.Service, n.titles.Serve)
	stations := lookup.Stations{Library: n.library, Lives: n.lives, Viewers: n.viewerCount, Store: n.stations}
	server := icecast.New(icecast.Options{
		Config:   n.cfg.Radio,
		Source:   &n.source,
		Titles:   n.titles,
		Describe: stations.Describe,
		Resolve:  stations.Resolve,
		Public:   stations.Public,
		Cover: func(c titles.Cover, large bool) ([]byte, error) {
			v, ok := n.library.Video(c.Video)
			if !ok || c.IsWithdrawn(v) {
				return nil, fs.ErrNotExist
			}
			return n.gallery.Cover(v, large)
		},
		PublicURL:    n.cfg.PublicURL,
		PlainPort:    receiverPort(n.port("http"), n.port("icecast")),
		Sandbox:      n.sandbox,
		Log:          n.log,
		Metrics:      n.metrics,
		HasOnlyHTTPS: n.internet.IsForwarded,
	})
	if n.cfg.Radio.MaxListeners == 0 {
		return server // only for restreams
	}
	n.mux.Handle(icecast.Prefix, server)
	n.mux.Handle(icecast.StatusPath, server)
	n.advertise("icecast", "", rest.Field{Name: "listen", Value: "{origin}" + icecast.Prefix + "{uuid}"})
	return server
}

// receiverPort chooses the port for radio receivers that cannot use HTTPS. A router that forwards
// port 443 usually forwards port 80 too, but not the Icecast port.
func receiverPort(httpPort, icecastPort uint16) uint16 {
	if httpPort == 80 {
		return httpPort
	}
	return cmp.Or(icecastPort, httpPort)
}

// servePush registers the outputs whose responses last until the server ends them. It must be
// called after serveHTTP. Servers stop in reverse order, so these outputs then stop before the HTTP
// server waits for its requests to finish.
func (n *outputs) servePush() {
	if n.webtransport != nil {
		n.serve(untilCanceled("webtransport", n.webtransport.Run))
	}
	if n.moq != nil {
		n.serve(onStop("moq", n.moq.Close))
	}
	n.serve(untilCanceled("captions", n.captions.Run))
	n.serve(untilCanceled("titles", n.titles.Run))
	n.serve(onStop("radio listeners", n.radioFeeds.Close))
}
