// Package internet makes a node behind a home router reachable. It keeps a DNS name pointed at the
// router, forwards port 443 and the UDP port of WebRTC, and obtains a certificate. It also
// certifies a name for the node's private address, for use in the hall. It contacts nothing until
// an administrator asks.
//
// Unlike those of package netconfig, these settings apply without a restart or a trial. They add
// certificates to a running HTTPS listener, so a name is proven before it becomes the public URL.
package internet

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"shoal/internal/catalog/auth"
	"shoal/internal/config"
	"shoal/internal/network/acme"
	"shoal/internal/network/listen"
	"shoal/internal/network/portmap"
	"shoal/internal/network/webrtc"
	"shoal/internal/sys/late"
	"shoal/internal/sys/retry"
)

const (
	publicPort = 443
	// closeDelay lets the reply reach an administrator who closes the node from outside.
	closeDelay = time.Second
	// Let's Encrypt allows five failed validations an hour, of which opening the node may use one.
	retryBurst, retryInterval = 3, 15 * time.Minute
)

// Node describes the running node to a Service.
type Node struct {
	Config   *config.Config
	BootID   string
	Log      *slog.Logger
	Auth     *auth.Auth
	HTTPPort uint16
	// HTTPS is unbound while HTTPS is off. Call HTTPSTurnedOn after binding it in a running node.
	HTTPS *late.Ref[*listen.TCP]
	// WebRTC may be off. Call WebRTCTurnedOn after turning it on in a running node.
	WebRTC *webrtc.Endpoint
	// ACME holds the certificates of the configured hosts. It is nil without tls.acme.
	ACME *acme.Manager
	// NewManager completes a configuration with the node's certificate authority and storage.
	NewManager func(acme.Config) (*acme.Manager, error)
	// InheritedURL is the public URL if it comes from another node, and otherwise "".
	InheritedURL string
	// LockedBy, if not empty, names what forbids changes.
	LockedBy string
}

// Service applies the settings. It is safe for concurrent use.
type Service struct {
	node     Node
	settings atomic.Pointer[settings]
	updating chan struct{} // a lock that is held during disk writes
	retries  *rate.Limiter // limits an administrator's retries of a certificate order

	public, hall   managedName // the names of the router's address and of the node's private one
	restartPort    signal      // restarts runPort, which forwards the HTTPS port
	restartUDPPort signal      // restarts runUDPPort, which forwards the port of WebRTC
	visited        signal      // a client on the Internet has connected
	sawConnection  signal      // a client has connected with WebRTC through the router
	sawSTUN        signal      // a packet from the Internet has reached the UDP port

	line        atomic.Pointer[Line]            // nil until the router has been asked
	mapping     atomic.Pointer[portmap.Mapping] // the router's answer about port 443; nil until then
	udpMapping  atomic.Pointer[portmap.Mapping] // the same for the UDP port
	network     atomic.Pointer[localNetwork]
	hallBlocked atomic.Bool // the network's resolver hides the hall's name
}

// New returns a service with the stored settings.
func New(node Node) *Service {
	s := &Service{
		node:           node,
		updating:       make(chan struct{}, 1),
		retries:        rate.NewLimiter(rate.Every(retryInterval), retryBurst),
		public:         managedName{restart: newSignal()},
		hall:           managedName{restart: newSignal()},
		restartPort:    newSignal(),
		restartUDPPort: newSignal(),
		visited:        newSignal(),
		sawConnection:  newSignal(),
		sawSTUN:        newSignal(),
	}
	stored, err := readSettings(node.Config.Data)
	if err != nil {
		node.Log.Error("ignoring the Internet settings", "error", err)
	}
	s.settings.Store(stored)
	if node.WebRTC != nil {
		node.WebRTC.UseRouter(router{s})
	}
	return s
}

// Run applies the settings until ctx ends, and then releases the router's ports.
func (s *Service) Run(ctx context.Context) error {
	var jobs sync.WaitGroup
	jobs.Go(func() { supervise(ctx, s.restartPort, s.runPort) })
	jobs.Go(func() { supervise(ctx, s.restartUDPPort, s.runUDPPort) })
	jobs.Go(func() { supervise(ctx, s.public.restart, s.runPublicName) })
	jobs.Go(func() { supervise(ctx, s.hall.restart, s.runHallName) })
	jobs.Go(func() { s.recordVisits(ctx) })
	jobs.Wait()
	return nil
}

// HTTPSTurnedOn starts the jobs that had nothing to do without HTTPS.
func (s *Service) HTTPSTurnedOn() {
	s.restartPort.send()
	s.restartUDPPort.send()
	s.public.restart.send()
	s.hall.restart.send()
}

// WebRTCTurnedOn forwards the port of WebRTC, if the owner has agreed to that.
func (s *Service) WebRTCTurnedOn() { s.restartUDPPort.send() }

// httpsPort returns 0 while HTTPS is off.
func (s *Service) httpsPort() uint16 {
	https := s.node.HTTPS.Get()
	if https == nil {
		return 0
	}
	return https.Addr().(*net.TCPAddr).AddrPort().Port()
}

// usesLocalCA reports whether HTTPS is on, with the local certificate authority. If the configuration
// has no certificate, HTTPS was turned on after the start, and that always uses the local authority.
func (s *Service) usesLocalCA() bool {
	configured := s.node.Config.TLS
	return s.node.HTTPS.Get() != nil && (configured.LocalCA || !configured.Enabled())
}

// A signal wakes one goroutine. Sending never blocks.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// wait returns false if ctx ends first.
func (s signal) wait(ctx context.Context) bool {
	select {
	case <-s:
		return true
	case <-ctx.Done():
		return false
	}
}

// supervise runs a job, and starts it again after each signal.
func supervise(ctx context.Context, restart signal, job func(context.Context)) {
	for ctx.Err() == nil {
		jobCtx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() { job(jobCtx) })
		restart.wait(ctx)
		cancel()
		running.Wait()
	}
}

// access returns accessOpen or accessClosed, or "" if the node was never opened. It also returns ""
// without HTTPS, and unless HTTPS uses the local certificate authority: a node with certificate
// files or tls.acme is published by its operator, so it is neither opened nor closed here.
func (s *Service) access() string {
	if !s.usesLocalCA() {
		return ""
	}
	return s.settings.Load().Access
}

// runPort applies the access setting to the HTTPS port. An open node admits everyone, and has the
// router forward port 443 until ctx ends. A closed node refuses outside clients.
func (s *Service) runPort(ctx context.Context) {
	switch s.access() {
	case accessOpen:
		s.node.HTTPS.Get().Refuse(nil) // removes the filter
		portmap.RunTCP(ctx, s.httpsPort(), publicPort, func(m portmap.Mapping) { s.mapping.Store(&m) })
		s.mapping.Store(nil)
	case accessClosed:
		// The router keeps established connections, and any rule that its owner has entered. So the
		// node must turn outside clients away itself.
		_ = retry.Sleep(ctx, closeDelay)
		s.node.HTTPS.Get().Refuse(isOutside)
		if s.node.WebRTC.IsOn() {
			s.node.WebRTC.CloseOutsiders()
		}
	}
}

// recordVisits stores when the Internet first reached the open node in each way, until ctx ends.
func (s *Service) recordVisits(ctx context.Context) {
	for {
		var edit func(*settings)
		select {
		case <-s.visited:
			edit = func(next *settings) { setOnce(&next.Reached) }
		case <-s.sawConnection:
			edit = func(next *settings) { setOnce(&next.WebRTCReached) }
		case <-s.sawSTUN:
			edit = s.recordSTUN
		case <-ctx.Done():
			return
		}
		s.record(s.settings.Load().Account, func(next *settings) {
			if next.Access == accessOpen {
				edit(next)
			}
		})
	}
}

// setOnce sets a zero time to the present.
func setOnce(t *time.Time) {
	if t.IsZero() {
		*t = time.Now()
	}
}

// localAddress returns the node's address on the local network, or the zero Addr.
func localAddress() netip.Addr {
	for _, host := range listen.Hosts() {
		if addr, _ := netip.ParseAddr(host); addr.Is4() {
			return addr
		}
	}
	return netip.Addr{}
}
