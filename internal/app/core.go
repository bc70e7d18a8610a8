package app

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/cluster/session"
	"shoal/federation/rest"
	"shoal/firmware/board"
	"shoal/firmware/helper"
	"shoal/internal/api"
	"shoal/internal/config"
	"shoal/internal/network/listen"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/obs"
)

// core holds a node's configuration, and collects the routes, servers and cleanups that the build
// steps register (see the package documentation).
type core struct {
	cfg     *config.Config
	opts    Options
	log     *slog.Logger
	metrics *prometheus.Registry
	health  *obs.Health
	started time.Time
	bootID  string // identifies this run
	clock   *clock.Clock
	restart chan struct{}  // signals that the node must restart
	helper  *helper.Client // nil unless this is an appliance

	networkState

	mux           recordingMux
	apiRoutes     []api.Routes     // for the REST API
	endpoints     []rest.Endpoint  // the connection details that the studio shows
	addrs         listen.Addresses // by listener name
	tcpListeners  map[string]*listen.TCP
	listenMetrics *listen.Metrics
	servers       []actor // in start order
	closers       []func()

	later laterParts

	spareLine atomic.Bool // the appliance uses its spare Internet line
}

// networkState is what a node's earlier runs and its network settings pass to the next start.
type networkState struct {
	previousPorts   map[string]uint16 // before the restart, by listener name
	urlOnTrial      bool              // the new public URL reverts unless an admin confirms it
	networkFailures func() string     // why network settings were left out of this run, one per line
}

func newCore(cfg *config.Config, o Options, network networkState) *core {
	metrics := obs.NewRegistry(o.Version)
	n := &core{
		cfg: cfg, opts: o, log: o.Log, metrics: metrics, health: obs.NewHealth(), started: time.Now(), bootID: rand.Text(),
		clock: &clock.Clock{Wall: o.Now, Synchronized: board.ClockSynchronized}, restart: make(chan struct{}, 1),
		tcpListeners: map[string]*listen.TCP{}, listenMetrics: listen.NewMetrics(metrics), networkState: network,
	}
	if socket := cfg.Appliance.Helper; socket != "" {
		n.helper = helper.NewClient(socket)
	}
	return n
}

// lockData creates and locks the data directory, and removes a stale addresses.json. It must
// precede any other use of the directory, because another node may be running in it.
func lockData(dataDir string) (unlock func(), err error) {
	if err := os.MkdirAll(dataDir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w; choose another with --data", err)
	}
	if unlock, err = session.Lock(dataDir); err != nil {
		return nil, err
	}
	if err := listen.RemoveAddresses(dataDir); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// Addr returns the address of a listener such as "http" or "rtmp", or nil if it is off.
func (n *core) Addr(name string) net.Addr { return n.addrs.Get(name) }

// Metrics returns the registry that /metrics serves.
func (n *core) Metrics() *prometheus.Registry { return n.metrics }

// Close releases the sockets and files of a node that is not running.
func (n *core) Close() {
	for _, f := range slices.Backward(n.closers) {
		f()
	}
	n.closers = nil
}

// onClose registers a cleanup. Cleanups run in reverse order.
func (n *core) onClose(f func()) { n.closers = append(n.closers, f) }

// serve registers a server that runs for as long as the node does.
func (n *core) serve(a actor) { n.servers = append(n.servers, a) }

// mount adds a feature's routes to the REST API.
func (n *core) mount(r api.Routes) { n.apiRoutes = append(n.apiRoutes, r) }

// recordingMux is a ServeMux that remembers its patterns, so that a test can check that no route
// has been removed.
type recordingMux struct {
	handler  http.ServeMux
	patterns []string
}

func (r *recordingMux) Handle(pattern string, h http.Handler) {
	r.patterns = append(r.patterns, pattern)
	r.handler.Handle(pattern, h)
}
