package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster"
	"shoal/cluster/members"
	"shoal/cluster/session"
	"shoal/federation/notices"
	"shoal/federation/rest"
	"shoal/ingest/normalize"
	"shoal/ingest/rtmp"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/faces"
	"shoal/internal/catalog/library"
	"shoal/internal/config"
	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/media"
	"shoal/internal/network/acme"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
	"shoal/internal/network/passon"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/copies"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/retention"
	"shoal/internal/storage/uploads"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/sandbox"
	"shoal/internal/web"
	"shoal/relay/hls"
	"shoal/relay/peer"
	"shoal/relay/vod"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
	"shoal/tracker/socket"
)

// patience is what each part has to stop gently; all of them together stay below the 90 s of systemd's default.
const patience = 5 * time.Second

// gcPercent makes the collector work at half of Go's default growth: most of the heap is media without pointers, which
// costs it nothing to mark, and a board's memory is scarcer than the little CPU.
const gcPercent = 50

// node is one node of Shoal: its parts, made and listening, not yet running.
type node struct {
	cfg     *config.Config
	log     *slog.Logger
	started time.Time
	unlock  func() // of the data folder
	health  *obs.Health

	fleet    *fleet        // nil for a node that is set up to be alone
	restart  chan struct{} // is told when the node is to start anew
	cluster  *cluster.Node
	catalog  *catalog.Catalog
	faces    *faces.Faces
	auth     *auth.Auth
	claims   *session.Store
	store    *blob.Store
	copies   *copies.Copies
	proxy    *passon.Proxy // nil for a node that is set up to be alone, like the next two
	passed   *passon.Server
	relay    *peer.Relay
	board    *nodes.Board
	keeper   *retention.Keeper
	sandbox  *sandbox.Sandbox
	gallery  *gallery.Gallery
	uploads  *uploads.Uploads
	audience *audience.Audience
	hub      *live.Hub
	lives    *broadcast.Lives
	rtmp     *rtmp.Server
	vod      *vod.Server
	hls      *hls.Server
	http     *httpd.Server
	tracker  *socket.Server

	httpAt, httpsAt, rtmpAt *listen.TCP // httpsAt is nil when TLS is off
	http3                   *http3      // nil when HTTP/3 is off
	tls                     *tls.Config
	named                   bool          // the configuration says by what name the world knows the instance
	abroad                  *abroad       // nil for an instance that others do not know
	acme                    *acme.Manager // nil without certificates by ACME
}

// show is what a node shows to whoever runs it.
type show struct {
	// root is told the password that was made for the user root at the first start. Nobody will know it again, so it is
	// called before anything else can fail; where the node listens for HTTP is known by then.
	root func(http net.Addr, password string)
	// open names a live whose stream key stands on the home page, for a node that is there to be tried out; "" for none.
	open string
}

// newNode opens the sockets and makes the parts. When it fails, no socket and no file stays open.
func newNode(ctx context.Context, cfg *config.Config, log *slog.Logger, s show) (_ *node, err error) {
	debug.SetGCPercent(gcPercent)
	if err := os.MkdirAll(cfg.Data, 0o700); err != nil {
		return nil, fmt.Errorf("make the data folder: %w; give another with --data", err)
	}
	n := &node{cfg: cfg, log: log, started: time.Now(), health: obs.NewHealth(), restart: make(chan struct{}, 1)}
	// Before anything is touched: the folder may be another node's.
	if n.unlock, err = session.Lock(cfg.Data); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.abandon()
		}
	}()
	if err := listen.RemoveAddresses(cfg.Data); err != nil {
		return nil, err
	}
	if cfg.Promote, err = become(cfg.Data); err != nil {
		return nil, err
	}
	reg := obs.NewRegistry(version)
	if err := n.listen(ctx, reg); err != nil {
		return nil, err
	}
	if err := n.openState(ctx, reg, s); err != nil {
		return nil, err
	}
	if err := n.takeName(ctx); err != nil {
		return nil, err
	}
	if err := n.certify(); err != nil {
		return nil, err
	}
	if err := n.makeLives(ctx, reg); err != nil {
		return nil, err
	}
	return n, n.route(reg, s.open)
}

// self is what this node says of itself to the others.
func (n *node) self() members.Node {
	me := knows(members.Node{
		ID: n.fleet.id, Name: n.fleet.name(), Role: members.Media, Addresses: n.fleet.addresses(), Site: n.cfg.Cluster.Site, URL: n.cfg.Cluster.URL,
	})
	at := n.rtmpAt.Addr().(*net.TCPAddr)
	if me.RTMP = reachable(at.IP, at.Port); n.cfg.Cluster.RTMP != "" {
		me.RTMP = []string{n.cfg.Cluster.RTMP}
	}
	return me
}

// certify makes what https needs, if it is on: certificates of files, of the instance's own authority, or of a public one.
func (n *node) certify() (err error) {
	switch {
	case n.cfg.HTTPS == "":
		return nil
	case !n.cfg.TLS.ACME:
		n.tls, err = n.cfg.TLS.ServerTLS(n.cfg.Data, n.shared, n.log)
		return err
	}
	port := func(l *listen.TCP) int { return l.Addr().(*net.TCPAddr).Port }
	n.acme, err = acme.New(acme.Config{
		Directory: n.cfg.TLS.Directory, Email: n.cfg.TLS.Email, Roots: n.cfg.TLS.Roots, Hosts: n.cfg.TLS.Hosts,
		HTTPPort: port(n.httpAt), HTTPSPort: port(n.httpsAt),
	}, n.cluster, n.cluster, n.log)
	if err == nil {
		n.tls = n.acme.TLS()
	}
	return err
}

// shared gives the secret that all nodes know by a name, or has them know the one that was made.
func (n *node) shared(name, made string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return n.catalog.Secret(ctx, name, func() string { return made })
}

// makeLives makes the way from an encoder to the viewers.
func (n *node) makeLives(ctx context.Context, reg *prometheus.Registry) (err error) {
	n.hub = live.NewHub(n.cfg.Live)
	n.audience = audience.New(audience.DefaultConfig(), reg)
	if err := n.makeCopies(reg); err != nil {
		return err
	}
	n.keeper = retention.New(n.catalog, storage{n.store, n.copies}, n.log)
	n.sandbox = sandbox.New(n.log)
	n.gallery = gallery.New(n.catalog, n.copies, n.hub, clips{copies.NewMovies(n.copies)}, n.sandbox, n.log)
	if err := n.takeUploads(); err != nil {
		return err
	}
	recorded, err := recorder.NewMetrics(reg)
	if err != nil {
		return err
	}
	o := broadcast.Options{
		Config: n.cfg.Broadcast, Hub: n.hub, Claims: n.claims, Cut: cut,
		Register: register.New(illustrated{n.catalog, n.gallery}, n.keeper.Discard),
		Recorder: recordings{n.store, n.copies, n.fleet, recorded, n.log},
		OnAir:    onAir(n.gallery),
		Log:      n.log, Metrics: reg,
	}
	where := &whereabouts{fleet: n.fleet, index: n.cluster.Index}
	if n.fleet != nil {
		n.relay = peer.New(peer.Options{Self: n.fleet.id, Network: n.fleet, Hub: n.hub, Source: where.source, Others: where.others, Log: n.log, Metrics: reg})
		n.fleet.Handle(peer.Service, n.relay.Serve)
		o.Cluster, o.Provisional, o.Draining, o.Shadows, o.Held = n.claims, true, n.fleet.closed, n.relay, n.relay.Follows
		o.Folder = filepath.Join(n.cfg.Data, "cluster")
	}
	n.lives = broadcast.New(o)
	where.lives = n.lives
	n.claims.Attend(n.lives)
	if err := n.lives.Recover(ctx); err != nil {
		return err
	}
	n.rtmp = rtmp.New(n.cfg.Ingest, opener(n.lives, normalize.NewMetrics(reg)), n.log, reg)
	books := library.New(n.catalog, n.auth, n.log)
	var watched hls.Hub = n.hub
	if n.relay != nil {
		watched = hub{n.relay}
	}
	if n.vod, err = vod.New(shelf{books, n.lives, n.copies, back{n.catalog}, n.cluster.Status().ID}, watched, gate{books}, n.log, reg); err != nil {
		return err
	}
	n.vod.PassOn(n.copies)
	if n.hls, err = hls.New(watched, gate{books}, n.vod, n.cfg.HLS, reg); err != nil {
		return err
	}
	n.makeBoard()
	if err := n.federate(ctx, reg); err != nil {
		return err
	}
	n.hls.Steer(pathways(n.board, n.cfg.PublicURL))
	n.vod.Steer(pathways(n.board, n.cfg.PublicURL))
	return nil
}

// makeCopies makes what keeps recordings on several nodes.
func (n *node) makeCopies(reg *prometheus.Registry) (err error) {
	o := copies.Options{
		Self: n.cluster.Status().ID, Config: n.cfg.Copies, Proposer: n.cluster, Facts: n.cluster, Catalog: n.catalog, Store: n.store,
		Nodes: func(context.Context) ([]copies.Node, error) { return nil, nil }, Network: nobody{}, Log: n.log, Metrics: reg,
		Running: func(session string) []string { return running(n.lives)(session) },
	}
	if n.fleet != nil {
		o.Nodes, o.Network = n.fleet.shelves, n.fleet
		if n.proxy, err = passon.New(n.fleet.Open, reg); err != nil {
			return err
		}
		o.Passer = n.proxy
	}
	if err := archived(&o, n.cfg, reg); err != nil {
		return err
	}
	if n.copies, err = copies.New(o); err != nil {
		return err
	}
	if n.fleet != nil {
		n.fleet.Handle(copies.Service, n.copies.Handle)
	}
	return nil
}

// makeBoard makes the picture of the nodes.
func (n *node) makeBoard() {
	port := func(l *listen.TCP) uint16 {
		if l == nil {
			return 0
		}
		return uint16(l.Addr().(*net.TCPAddr).Port)
	}
	o := nodes.Options{
		Self: n.cluster.Status().ID, Name: "this node", Version: version, URL: n.cfg.Cluster.URL, Started: n.started,
		RTMPPort: port(n.rtmpAt), HTTPPort: port(n.httpAt), HTTPSPort: port(n.httpsAt),
		Disk: func() (free, total int64, low bool) { d := n.store.Disk(); return d.Free, d.Total, d.Low },
		Held: held(n.hub, n.relay, n.audience), Viewers: func() int { return n.audience.Total(time.Now()) }, Told: n.told,
		Quorum: quorum(n.cluster), Log: n.log,
	}
	if n.fleet != nil {
		o.Name, o.Members, o.Network, o.Links = n.fleet.name(), n.fleet.picture, n.fleet.network, n.fleet.wires
		o.Claim = func(live string) (owner, shadow string, ok bool) {
			st, ok := n.lives.Get(media.LiveID(live))
			return st.Node, st.Shadow, ok
		}
	}
	n.board = nodes.New(o)
}

// route joins everything that speaks HTTP under one roof.
func (n *node) route(reg *prometheus.Registry, open string) error {
	port := n.rtmpAt.Addr().(*net.TCPAddr).Port
	o := rest.Options{
		Catalog: n.catalog, Auth: n.auth, Audience: n.audience, Lives: n.desk(), Posters: n.gallery, Storage: storage{n.store, n.copies}, Remarks: n.remarks(), Subscriptions: n.subscriptions(),
		Faces: n.faces, Playlists: n.playlists(),
		Nodes: n.board, Ways: ways(n.board),
		Downloads: downloads{copies.NewMovies(n.copies)},
		Node:      nodeStatus{n.cluster, n.started}, Log: n.log,
		Version: version, Source: sourceURL, PublicURL: n.cfg.PublicURL, RTMPPort: port, Hosts: listen.Hosts,
		Declared: declared(n.cfg), Uploads: n.uploads,
	}
	for _, l := range n.cfg.Lives {
		if l.Name == open {
			o.Encoders = []rest.Encoder{{Live: l.ID(), Key: string(l.Key)}}
		}
	}
	if n.fleet != nil {
		o.Cluster = office{console{n}}
	}
	n.abroad.offer(&o)
	o.Moderator, o.Notices = n.moderator(), notices.New(n.cluster, n.cluster, n.cluster.Now)
	api, err := rest.New(o)
	if err != nil {
		return err
	}
	pages, err := web.New(known{n.catalog}, n.log)
	if err != nil {
		return err
	}
	pages.AllowMediaFrom(places(n.board))
	pages.AllowMediaOf(known{n.catalog}.mediaOf)
	mux := http.NewServeMux()
	mux.Handle(hls.Prefix, n.hls)
	mux.Handle(vod.DownloadPrefix, n.vod)
	for _, p := range rest.Prefixes {
		mux.Handle(p, api)
	}
	mux.Handle(rest.ResumablePath, n.homeward(api))
	mux.Handle(rest.MakingPath, n.homeward(api))
	n.found(mux, api, pages)
	if err := n.makeTracker(mux, reg); err != nil {
		return err
	}
	mux.HandleFunc("/healthz", n.health.HandleAlive)
	mux.HandleFunc("/readyz", n.health.HandleReady)
	mux.Handle("/metrics", httpd.Private(n.cfg.Metrics.Allow, obs.MetricsHandler(reg, n.log)))
	if n.cfg.TLS.LocalCA {
		mux.HandleFunc("GET /ca.pem", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/x-x509-ca-cert") // for which devices ask whether to trust it
			http.ServeFile(w, r, filepath.Join(n.cfg.Data, listen.AuthorityFile))
		})
	}
	front := n.abroad.mount(mux, pages)
	switch {
	case n.acme != nil:
		front = httpd.Secure(n.cfg.PublicURL, n.acme.Has, front)
	case n.tls != nil:
		front = httpd.Secure(n.cfg.PublicURL, nil, front)
	}
	mux.Handle("/", front)
	var handler http.Handler = mux
	if n.acme != nil {
		handler = n.acme.Challenges(mux)
	}
	if n.fleet != nil {
		n.passed = passon.NewServer(handler, n.log)
		n.fleet.Handle(passon.Service, n.passed.Handle)
		n.fleet.Handle(deskService, n.desk().serve)
	}
	n.http = httpd.New(httpd.Options{
		Handler: handler, Log: n.log, Metrics: reg, Direct: n.hls, DirectPrefix: hls.Prefix, MaxBody: rest.MaxBody, Long: rest.IsUpload,
		HTTP3Port: n.http3.port(n.fleet), Proxies: n.cfg.Listen.Proxies,
	})
	return nil
}

func (n *node) listen(ctx context.Context, reg prometheus.Registerer) (err error) {
	m := listen.NewMetrics(reg)
	if n.httpAt, err = listen.ListenTCP(ctx, "http", n.cfg.HTTP, n.cfg.Listen.MaxConnections, m); err != nil {
		return err
	}
	// The RTMP server counts and limits connections itself, by address and by state.
	if n.rtmpAt, err = listen.ListenTCP(ctx, "rtmp", n.cfg.RTMP, 2*n.cfg.Ingest.MaxConnections, m); err != nil {
		return err
	}
	if n.cfg.HTTPS != "" {
		if n.httpsAt, err = listen.ListenTCP(ctx, "https", n.cfg.HTTPS, n.cfg.Listen.MaxConnections, m); err != nil {
			return err
		}
	}
	n.http3, err = newHTTP3(ctx, n.cfg, m, reg)
	return err
}

// cut joins broadcast and segmenter.
func cut(id media.LiveID, e media.Epoch, at media.Position, out broadcast.Output) broadcast.Cutter {
	return cutter.New(id, e, at, out, cutter.DefaultConfig())
}

// opener joins the ways in, normalize and broadcast.
func opener(lives *broadcast.Lives, m *normalize.Metrics) rtmp.Open {
	return func(ctx context.Context, r broadcast.Request) (rtmp.Session, error) {
		s, err := lives.Publish(ctx, r)
		if err != nil {
			return nil, err
		}
		return encoderSession{s, normalize.New(s, normalize.Config{Metrics: m})}, nil
	}
}

// encoderSession is a session of broadcast behind its normalizer.
type encoderSession struct {
	*broadcast.Session
	*normalize.Normalizer
}
