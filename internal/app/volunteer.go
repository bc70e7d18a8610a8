package app

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strconv"

	setupfile "shoal/firmware/provision"
	"shoal/internal/admin/netconfig"
	"shoal/internal/config"
	"shoal/internal/network/carrier"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/sys/obs"
	"shoal/internal/web"
	"shoal/relay/hls"
	"shoal/relay/volunteer"
)

// RelayOptions holds what a relay needs besides the configuration.
type RelayOptions struct {
	Settings volunteer.RelaySettings
	// UseDataDir means that the settings come from the data directory, where the relay's page and
	// an appliance's setup file can change them. Otherwise the relay does not use the directory.
	UseDataDir bool
	Version    string
	Log        *slog.Logger
}

// Relay is a volunteer's machine that forwards a cluster's public streams to viewers. It runs
// instead of a Node. It has no database and belongs to no cluster.
type Relay struct{ *core }

// NewRelay opens a relay's sockets and builds its parts. The caller must call Run or Close.
func NewRelay(ctx context.Context, cfg *config.Config, o RelayOptions) (_ *Relay, err error) {
	invitation, err := o.Settings.Parse()
	if err != nil {
		return nil, err
	}
	var network networkState
	unlock := func() {}
	if o.UseDataDir {
		cfg = netconfig.ConfirmedConfig(cfg) // keep serving the page at the node's former address
		unlock, err = lockData(cfg.Data)
		if err != nil {
			return nil, err
		}
		network.previousPorts = listen.TakePorts(cfg.Data)
	}
	n := &Relay{newCore(cfg, Options{Version: o.Version, Log: o.Log}, network)}
	n.onClose(unlock)
	defer func() {
		if err != nil {
			n.Close()
		}
	}()
	var store *volunteer.Store
	if o.UseDataDir {
		store = &volunteer.Store{Dir: cfg.Data, Restart: n.requestRestart}
	}
	udp, err := n.listenUDP(ctx, "relay", ":0")
	if err != nil {
		return nil, err
	}
	viewers, err := n.listenForViewers(ctx, o.Settings.Port)
	if err != nil {
		return nil, err
	}
	relay := volunteer.New(volunteer.Options{
		WebURLs:     carrier.URLs,
		ViewerConn:  viewers,
		RandomPort:  int(n.port("viewers")) != o.Settings.Port,
		MapPort:     o.Settings.MapPort,
		Invitation:  invitation,
		UploadLimit: o.Settings.UploadLimit,
		Version:     o.Version,
		Conn:        udp,
		Window:      cfg.Live,
		Log:         n.log,
		Metrics:     n.metrics,
	})
	n.serve(untilCanceled("relay", relay.Run))
	if err := n.serveHTTP(ctx, relay, store); err != nil {
		return nil, err
	}
	if store != nil {
		n.attachServeTasks(store)
	}
	return n, nil
}

// listenForViewers opens the relay's UDP port. If the port is taken, it opens another one, because
// the relay's page is needed to change the setting.
func (n *Relay) listenForViewers(ctx context.Context, port int) (*net.UDPConn, error) {
	conn, err := n.listenUDP(ctx, "viewers", ":"+strconv.Itoa(port))
	if err != nil {
		n.log.Warn("the relay's port is not available; using a random one", "error", err)
		return n.listenUDP(ctx, "viewers", ":0")
	}
	return conn, nil
}

// serveHTTP serves the relay's status page and its live streams to the local network.
func (n *Relay) serveHTTP(ctx context.Context, relay *volunteer.Relay, store *volunteer.Store) error {
	limit, idleLimit := httpd.ConnectionLimits(n.cfg.Listen.MaxConnections, 1, n.cfg.Limits.MemoryBytes(), n.log)
	listener, err := n.listenTCP(ctx, "http", n.cfg.HTTP, limit)
	if err != nil {
		return err
	}
	listener.EvictIdle(idleLimit)
	// A relay has no recordings, so the handler for those is nil.
	streams, err := hls.New(relay.Streams, relay, nil, n.cfg.HLS, n.metrics)
	if err != nil {
		return err
	}
	pages, err := web.NewRelay(n.log)
	if err != nil {
		return err
	}
	local := http.NewServeMux()
	local.Handle("/", pages)
	local.Handle(hls.Prefix, streams)
	relay.Mount(local, store)
	n.mux.Handle("/", localOnly(local))
	n.mux.Handle("/healthz", http.HandlerFunc(n.health.HandleAlive))
	n.mux.Handle("/readyz", http.HandlerFunc(n.health.HandleReady))
	n.mux.Handle("/metrics", httpd.RestrictToNetworks(n.cfg.Metrics.Allow, obs.MetricsHandler(n.metrics, n.log)))
	server := httpd.New(httpd.Options{Handler: &n.mux.handler, Log: n.log, Metrics: n.metrics, BytesSent: &relay.LocalBytes})
	n.serve(actor{"http", func() error { return server.Serve(listener) }, func(ctx context.Context) error {
		relay.CloseCaptions()
		streams.Close() // releases blocked playlist requests
		return server.Shutdown(ctx)
	}})
	return nil
}

// localOnly rejects requests from outside the local network, because a relay's upload limit does
// not apply to its HTTP server.
func localOnly(h http.Handler) http.Handler {
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		if !setupfile.IsLocalRequest(r, nil) {
			// Test again with this machine's own addresses. They are needed only to recognize a
			// local IPv6 client, and listing them is costly, so the first test goes without them.
			if ownAddrs, _ := net.InterfaceAddrs(); !setupfile.IsLocalRequest(r, ownAddrs) {
				return &httpd.Error{
					Status:  http.StatusForbidden,
					Message: "a relay serves only its local network: open it by its private IP address or .local name",
				}
			}
		}
		h.ServeHTTP(w, r)
		return nil
	})
}

// attachServeTasks adds the tasks that a relay needs when it is started by "shoal serve". As on a
// node, these tasks write addresses.json and handle restarts. On an appliance, they also apply the
// setup file and report health after an update.
func (n *Relay) attachServeTasks(store *volunteer.Store) {
	n.attachSupervision()
	if n.helper == nil {
		return
	}
	n.serve(task("setup file", func(ctx context.Context) {
		runner := setupfile.TaskRunner{Helper: n.helper, Relay: relayTaskStore{store}, Log: n.log}
		if tasks, err := runner.Fetch(ctx); err == nil && runner.RunRelayTask(ctx, tasks) {
			n.requestRestart()
		}
	}))
}

// Run serves until ctx ends or a part fails, and closes the relay. It returns ErrRestart after a
// change of the stored settings.
func (n *Relay) Run(ctx context.Context) error { return n.runServers(ctx) }
