package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"shoal/internal/network/carrier"
	"shoal/internal/network/listen"
)

// Transport manages a node's connections to the rest of its cluster. It is safe for concurrent use.
type Transport struct {
	opts                     Options
	instance                 uint64 // random; tells peers that this node has restarted
	quic                     *quic.Transport
	acceptConfig, dialConfig *quic.Config
	guestConfig              *quic.Config                      // for addresses that are not a member's
	webURLs                  func(addresses []string) []string // carrier.URLs, except in tests

	servicesMu sync.RWMutex
	services   map[string]func(node string, c net.Conn)
	// A guest protocol is one for clients that are not members, over QUIC or over TCP.
	guests    sync.Map // maps an ALPN to its guestProtocol
	tcpGuests sync.Map // maps an ALPN to its tcpGuestProtocol

	softState      atomic.Pointer[softState]
	guestSlots     listen.SlotCounter // limits connections from non-members
	joinSlots      listen.SlotCounter // limits join and pairing connections
	handshakeSlots listen.SlotCounter // limits TCP handshakes
	newConns       *rate.Limiter      // above this rate, source addresses are validated with Retry
	metrics        metrics

	mu          sync.Mutex      // lock order: mu before peer.mu
	ctx         context.Context // Run's context; nil before Run
	peers       map[string]*peer
	memberAddrs map[netip.Addr]bool // peers' IP addresses, excluding host names
	changed     chan struct{}       // closed when a peer's liveness changes
	layer       *Layer

	wg sync.WaitGroup // the goroutines that Run waits for
}

// softState is the status that this node sends with its heartbeats; see SetSoft.
type softState struct {
	version uint64
	bytes   []byte
}

// New returns a Transport. It does no I/O until Run.
func New(o Options) (*Transport, error) {
	if o.ID == "" || o.Conn == nil || o.Credentials == nil {
		return nil, errors.New("create transport: node ID, socket and credentials are required")
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	t := &Transport{
		opts:     o,
		instance: rand.Uint64(),
		acceptConfig: &quic.Config{
			InitialPacketSize:              listen.QUICPacketSize,
			HandshakeIdleTimeout:           dialTimeout,
			MaxIdleTimeout:                 idleTimeout,
			MaxIncomingStreams:             maxStreams,
			MaxIncomingUniStreams:          maxStreams,
			InitialStreamReceiveWindow:     streamWindow,
			MaxStreamReceiveWindow:         16 * streamWindow,
			InitialConnectionReceiveWindow: connWindow,
			MaxConnectionReceiveWindow:     4 * connWindow,
			// WebTransport needs the following two extensions.
			EnableDatagrams:                  true,
			EnableStreamResetPartialDelivery: true,
		},
		services:       make(map[string]func(string, net.Conn)),
		guestSlots:     listen.SlotCounter{MaxPerClient: maxConnsPerAddr, MaxTotal: maxConns},
		joinSlots:      listen.SlotCounter{MaxPerClient: maxJoinsPerAddr, MaxTotal: maxJoins},
		handshakeSlots: listen.SlotCounter{MaxPerClient: maxHandshakesPerAddr, MaxTotal: maxHandshakes},
		webURLs:        carrier.URLs,
		newConns:       rate.NewLimiter(unvalidatedRate, unvalidatedRate),
		peers:          make(map[string]*peer),
		memberAddrs:    make(map[netip.Addr]bool),
		changed:        make(chan struct{}),
	}
	t.guestConfig = t.acceptConfig.Clone()
	t.guestConfig.MaxIncomingStreams, t.guestConfig.MaxIncomingUniStreams = maxGuestStreams, maxGuestUniStreams
	t.guestConfig.InitialStreamReceiveWindow, t.guestConfig.MaxStreamReceiveWindow = guestWindow/8, guestWindow
	t.guestConfig.InitialConnectionReceiveWindow, t.guestConfig.MaxConnectionReceiveWindow = guestWindow, 8*guestWindow
	t.dialConfig = t.acceptConfig.Clone()
	t.dialConfig.MaxIdleTimeout = peerIdleTimeout // the lower of the two sides' timeouts applies
	t.dialConfig.KeepAlivePeriod = keepAliveInterval
	t.quic = &quic.Transport{
		Conn:                o.Conn,
		VerifySourceAddress: func(net.Addr) bool { return !t.newConns.Allow() },
		ConnContext:         t.admit,
	}
	t.metrics = newMetrics(o.Metrics, t)
	return t, nil
}

// Handle registers a service, whose name must be 1 to 64 bytes long. The handler runs on its own
// goroutine for each stream that a peer opens, and must close the stream. Handle can be called at
// any time. Peers that open a service before it is registered get ErrService.
func (t *Transport) Handle(service string, handler func(node string, c net.Conn)) {
	t.servicesMu.Lock()
	defer t.servicesMu.Unlock()
	t.services[service] = handler
}

// Run accepts and dials connections until ctx ends. It then closes all connections, which makes
// their streams fail, waits for every handler and returns nil. It returns an error if the socket
// fails.
func (t *Transport) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	listenConfig := t.acceptConfig.Clone()
	listenConfig.GetConfigForClient = t.configForClient
	listener, err := t.quic.Listen(t.serverTLS(), listenConfig)
	if err != nil {
		return fmt.Errorf("listen for cluster connections on %s: %w", t.opts.Conn.LocalAddr(), err)
	}
	t.mu.Lock()
	t.ctx = ctx
	for _, p := range t.peers {
		t.start(p)
	}
	t.mu.Unlock()

	err = t.accept(ctx, listener)
	cancel()
	t.mu.Lock()
	layer := t.layer
	peers := t.sortedPeers()
	t.mu.Unlock()
	if layer != nil {
		_ = layer.Close() // always returns nil
	}
	for _, p := range peers {
		p.closeAll(codeBye, "")
	}
	_ = listener.Close() // rejects connections that were not accepted yet
	// This also closes the connections of ServePublic. The peers' close frames have been sent by
	// now.
	closeErr := t.quic.Close()
	t.wg.Wait()
	if err != nil {
		return fmt.Errorf("accept cluster connection: %w", err)
	}
	if closeErr != nil {
		return fmt.Errorf("close cluster connections: %w", closeErr)
	}
	return nil
}

// SetPeers sets the other members of the cluster. Connections from any other node are closed and
// rejected, and disconnected peers are dialed at once. With no peers, the transport sends nothing.
func (t *Transport) SetPeers(peers []Peer) {
	t.mu.Lock()
	var wanted map[string]Peer
	wanted, t.memberAddrs = indexPeers(peers, t.opts.ID)
	var removed []*peer
	var redial []*link
	for id, p := range t.peers {
		if _, ok := wanted[id]; !ok {
			removed = append(removed, p)
			delete(t.peers, id)
		}
	}
	for id, member := range wanted {
		p := t.peers[id]
		if p == nil {
			p = newPeer(t, id)
			t.peers[id] = p
		}
		// A "guest" link is one that was accepted from an address that was not known as a member's, and
		// therefore has low stream limits. If the member's addresses have changed, that address may
		// now be known. Such a link is closed below, so that it is dialed again with a member's limits.
		if p.setAddresses(member.Addresses) {
			redial = append(redial, t.guestLinks(p)...)
		}
		if p.stop == nil && t.ctx != nil { // the peer has not been started, but Run has
			t.start(p)
		}
		p.wakeDialers()
	}
	t.mu.Unlock()
	for _, l := range redial {
		_ = l.conn.CloseWithError(codeDuplicate, "") // the next connection has a member's limits
	}
	for _, p := range removed {
		p.remove()
	}
	if len(removed) > 0 {
		t.notifyChange()
	}
}

// indexPeers returns the peers other than self, each with at most maxAddrs addresses, and the set of
// their IP addresses.
func indexPeers(peers []Peer, self string) (byID map[string]Peer, ips map[netip.Addr]bool) {
	byID = make(map[string]Peer, len(peers))
	ips = make(map[netip.Addr]bool)
	for _, p := range peers {
		if p.ID == self || p.ID == "" {
			continue
		}
		p.Addresses = slices.Clone(p.Addresses[:min(len(p.Addresses), maxAddrs)])
		byID[p.ID] = p
		for _, a := range p.Addresses {
			if ap, err := netip.ParseAddrPort(a); err == nil {
				ips[ap.Addr().Unmap().WithZone("")] = true
			}
		}
	}
	return byID, ips
}

// start starts a peer's goroutines. The caller must hold t.mu, and t.ctx must be set.
func (t *Transport) start(p *peer) {
	ctx, cancel := context.WithCancel(t.ctx)
	p.stop = cancel
	if t.ctx.Err() != nil {
		return // Run may already be waiting on t.wg
	}
	t.wg.Go(func() { p.watch(ctx) })
	t.wg.Go(func() { p.fallBackToTCP(ctx) })
	for k := range numLinkKinds {
		t.wg.Go(func() { p.keepConnected(ctx, k) })
	}
}

// Open opens a stream to a service on a node, over a connection dialed by either side. It returns
// ErrUnreachable at once if the node is not a peer or not alive. If the connection's stream limit
// is reached, it blocks until a stream is free or ctx ends. The limit is 1024 streams, or 24 if the
// peer does not know this node's address, for example because this node is behind NAT. If the peer
// has no such service, the first Read returns ErrService.
func (t *Transport) Open(ctx context.Context, node, service string) (net.Conn, error) {
	header, err := appendService(nil, service)
	if err != nil {
		return nil, err
	}
	preferred := t.kindOf(ctx, service)
	l := t.usableLink(node, kindPeer)
	// A media service prefers a separate TCP connection (a lane), if the nodes are using lanes.
	if l != nil && preferred.isLane() {
		l = l.peer.linkFor(ctx, preferred)
	}
	if l == nil {
		return nil, fmt.Errorf("open %s on node %s: %w", service, node, ErrUnreachable)
	}
	c, err := l.open(ctx)
	if err != nil {
		return nil, fmt.Errorf("open %s on node %s: %w", service, node, err)
	}
	c.preferred = preferred
	if _, err := c.Write(header); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("open %s on node %s: %w: %w", service, node, ErrUnreachable, err)
	}
	return c, nil
}

// usableLink returns the link on which to open streams to a node, or nil if there is none.
func (t *Transport) usableLink(node string, k linkKind) *link {
	if p := t.peer(node); p != nil {
		return p.usableLink(k)
	}
	return nil
}

func (t *Transport) peer(node string) *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.peers[node]
}

// sortedPeers returns the peers, sorted by ID. The caller must hold t.mu.
func (t *Transport) sortedPeers() []*peer {
	peers := make([]*peer, 0, len(t.peers))
	for _, p := range t.peers {
		peers = append(peers, p)
	}
	slices.SortFunc(peers, func(a, b *peer) int {
		if a.id < b.id {
			return -1
		}
		return 1
	})
	return peers
}

func (t *Transport) generation() uint64 {
	if t.opts.Generation == nil {
		return 0
	}
	return t.opts.Generation()
}

// reportNewerGeneration reports a peer's newer generation to Options.Behind.
func (t *Transport) reportNewerGeneration(generation uint64) {
	if t.opts.Behind != nil {
		t.opts.Behind(generation)
	}
}

// SetSoft sets this node's soft state, the status that peers receive with the next heartbeat. It is
// sent again only when it changes. A value longer than MaxSoft is logged and ignored. The caller
// may reuse b.
func (t *Transport) SetSoft(b []byte) {
	if len(b) > MaxSoft {
		t.opts.Log.Error("node status is too large to send; peers keep the previous status", "bytes", len(b), "most", MaxSoft)
		return
	}
	for {
		old := t.softState.Load()
		next := &softState{version: 1, bytes: slices.Clone(b)}
		if old != nil {
			if slices.Equal(old.bytes, b) {
				return
			}
			next.version = old.version + 1
		}
		if t.softState.CompareAndSwap(old, next) {
			return
		}
	}
}

// Soft returns a peer's soft state (see SetSoft) and the time of its last heartbeat. The state is
// nil if the node is not a peer or has not sent any state. The last state remains available after
// the peer becomes unreachable. The caller must not modify b.
func (t *Transport) Soft(node string) (b []byte, at time.Time) {
	if p := t.peer(node); p != nil {
		return p.softState()
	}
	return nil, time.Time{}
}

// Alive reports whether node is a peer whose heartbeats are arriving.
func (t *Transport) Alive(node string) bool {
	p := t.peer(node)
	return p != nil && p.isAlive()
}

// Changed returns a channel that is closed when any peer's liveness next changes. To miss no
// change, call it before checking Alive.
func (t *Transport) Changed() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

// notifyChange wakes the callers of Changed. The caller must hold no lock.
func (t *Transport) notifyChange() {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.changed)
	t.changed = make(chan struct{})
}
