// Package app builds a Shoal node from its configuration, runs it and stops it in order.
//
// It only connects parts that cannot import each other. Each protocol has one file here and an
// entry in the list in protocol.go.
package app

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster"
	"shoal/cluster/agent"
	"shoal/cluster/floating"
	"shoal/cluster/session"
	"shoal/cluster/transport"
	"shoal/federation"
	"shoal/federation/rest"
	"shoal/federation/webhooks"
	"shoal/firmware/board"
	"shoal/firmware/firstboot"
	"shoal/firmware/helper"
	"shoal/firmware/update/rollout"
	"shoal/ingest"
	"shoal/ingest/capture"
	"shoal/ingest/convert"
	"shoal/ingest/ladder"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/redate"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/config"
	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/remote"
	"shoal/internal/live/capacity"
	"shoal/internal/live/jobs"
	"shoal/internal/live/titles"
	"shoal/internal/network/acme"
	"shoal/internal/network/forward"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
	"shoal/internal/network/webrtc"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/gallery"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/retention"
	"shoal/internal/storage/trim"
	"shoal/internal/storage/uploads"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/sandbox"
	"shoal/relay"
	"shoal/relay/edge"
	"shoal/relay/hls"
	"shoal/relay/icecast"
	"shoal/relay/mesh"
	"shoal/relay/moq"
	"shoal/relay/peer"
	"shoal/relay/vod"
	"shoal/relay/webtransport"
	"shoal/relay/whep"
)

// stopTimeout is how long each part has to stop gracefully.
const stopTimeout = 5 * time.Second

// ErrRestart is returned by Run when the node must be started again: after joining a cluster, a
// forced promotion or a change of the instance's domain.
var ErrRestart = errors.New("restart required")

// Options holds what a node needs besides its configuration.
type Options struct {
	Version string
	// SourceURL is where users can get this build's source code (AGPL-3.0, section 13).
	SourceURL string
	Log       *slog.Logger
	// OnRootCreated, if set, receives the password generated for root on the first start. The
	// password cannot be retrieved later, so this is called even if New then fails.
	OnRootCreated func(http net.Addr, password string)
	// OnProgress, if set, is called every few seconds while New waits for the disk or the cluster.
	OnProgress func(activity string)
	// DemoStream names a configured stream whose key is shown on the home page.
	DemoStream string
	// Now replaces the system's wall clock in tests.
	Now func() time.Time
}

// Node is one Shoal node. Its fields are the parts that protocols share.
type Node struct {
	cfg     *config.Config
	opts    Options
	log     *slog.Logger
	metrics *prometheus.Registry
	health  *obs.Health
	started time.Time
	clock   *clock.Clock
	restart chan struct{}
	named   bool // public_url is configured, not inherited from the cluster

	setupPending bool // New could not commit the configured streams; see finishSetup

	helper *helper.Client // nil unless this is an appliance

	floating *floating.Manager // nil on a standalone node

	firstBoot *firstboot.Service // nil unless this is an appliance

	mux           routes
	addrs         map[string]net.Addr // by listener name
	tcpListeners  map[string]*listen.TCP
	listenMetrics *listen.Metrics
	servers       []actor // of the protocols, in start order
	closers       []func()
	shareSocket   func(*transport.Options) // adds public QUIC protocols to the cluster's socket
	tls           *tls.Config              // nil if HTTPS is off
	acme          *acme.Manager            // nil unless certificates come from ACME
	webrtc        *webrtc.Endpoint         // nil if WebRTC is off

	agent      *agent.Agent
	cluster    *cluster.Node
	dates      *redate.Watcher
	claims     *session.Store
	board      *nodes.Board
	catalog    *catalog.Catalog
	offline    *offline.Store
	faces      *avatars.Store
	auth       *auth.Auth
	library    *library.Library
	federation *federation.Service
	plugins    *plugins.Store
	webhooks   *webhooks.Store

	settings    *streamconfig.Store
	siteConfig  *siteconfig.Store
	jobs        *jobs.Supervisor
	api         *rest.API
	apiSettings []rest.AnySetting // see mountSetting
	endpoints   []rest.Endpoint   // see advertise

	store   *blob.Store
	copies  *replica.Manager
	proxy   *forward.Proxy // nil on a standalone node
	keeper  *retention.Keeper
	sandbox *sandbox.Sandbox
	gallery *gallery.Gallery
	trims   *trim.Store
	uploads *uploads.Uploads

	converter *convert.Converter // makes AAC of audio that players cannot decode
	encoders  *ffmpeg.Encoders
	ladder    *ladder.Ladder
	capture   *capture.Service

	updateTrial *rollout.Trial   // nil unless this is an appliance
	updates     *rollout.Service // nil on a standalone node that is not an appliance

	hub             *live.Hub
	capacity        *capacity.Limiter
	relay           *peer.Relay // nil on a standalone node
	lives           *broadcast.Lives
	closeBroadcasts func() // idempotent
	controller      *remote.Controller
	audience        *audience.Audience
	titles          *titles.Store
	publish         ingest.Open  // where sources hand in a stream
	source          relay.Source // where outputs find a stream and check access to it
	edge            *edge.Proxy
	edgeCache       *edge.Cache // of edge mode and mirrors
	hls             *hls.Server
	replays         *vod.Server
	whep            *whep.Server // nil if WHEP is off
	mesh            *mesh.Server
	moq             *moq.Server          // nil if push playback is off
	webtransport    *webtransport.Server // nil if WebTransport is off
	radio           *icecast.Server      // nil if /listen is off
}

// New opens a node's sockets and data directory and builds its parts. The caller must call Run or
// Close. If New fails, nothing stays open.
func New(ctx context.Context, cfg *config.Config, o Options) (_ *Node, err error) {
	n := &Node{
		cfg: cfg, opts: o, log: o.Log, metrics: obs.NewRegistry(o.Version), health: obs.NewHealth(),
		started: time.Now(), restart: make(chan struct{}, 1), addrs: map[string]net.Addr{},
		hub: live.NewHub(cfg.Live), clock: &clock.Clock{Wall: o.Now, Synchronized: board.ClockSynchronized},
		tcpListeners: map[string]*listen.TCP{},
	}
	if socket := cfg.Appliance.Helper; socket != "" {
		n.helper = helper.NewClient(socket)
	}
	n.listenMetrics = listen.NewMetrics(n.metrics)
	defer func() {
		if err != nil {
			n.Close()
		}
	}()
	if err := n.lockData(); err != nil {
		return nil, err
	}
	attach, err := n.openProtocols(ctx)
	if err != nil {
		return nil, err
	}
	for _, step := range []func(context.Context) error{
		n.openState, n.setUpClock, n.takeName, n.setUpFloatingIP, n.setUpTLS, n.setUpStorage, n.setUpCapacity,
		n.setUpBroadcasts, n.setUpJobs, n.setUpFederation, n.setUpBoard, n.setUpUploads, n.setUpUpdates, n.setUpMonitoring,
	} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	for _, step := range attach {
		if err := step(); err != nil {
			return nil, err
		}
	}
	n.api.Mount(n.apiSettings...)
	return n, nil
}

// lockData comes first, because another node may be using the directory.
func (n *Node) lockData() error {
	if err := os.MkdirAll(n.cfg.Data, 0o700); err != nil {
		return fmt.Errorf("create data directory: %w; choose another with --data", err)
	}
	unlock, err := session.Lock(n.cfg.Data)
	if err != nil {
		return err
	}
	n.onClose(unlock)
	return listen.RemoveAddresses(n.cfg.Data)
}

// Addr returns the address of a listener such as "http" or "rtmp", or nil if it is off.
func (n *Node) Addr(name string) net.Addr { return n.addrs[name] }

// Metrics returns the registry that /metrics serves.
func (n *Node) Metrics() *prometheus.Registry { return n.metrics }

// Close releases the sockets and files of a node that is not running.
func (n *Node) Close() {
	for _, f := range slices.Backward(n.closers) {
		f()
	}
	n.closers = nil
}

// onClose registers a cleanup. Cleanups run in reverse order.
func (n *Node) onClose(f func()) { n.closers = append(n.closers, f) }
