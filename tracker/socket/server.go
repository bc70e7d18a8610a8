package socket

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/httpd"
	"shoal/internal/network/nodes"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
	"shoal/tracker/swarm"
	"shoal/tracker/wire"
)

// Path is where players look for the tracker of an instance.
const Path = "/tracker/socket"

// Mode selects which viewers may connect to each other.
type Mode uint8

// Tracker modes.
const (
	Off   Mode = iota // the tracker is disabled
	Local             // only viewers on the same network, so addresses stay within it
	On                // all viewers
	Asked             // like On, but the caller admits only viewers who have agreed
)

const (
	// maxSockets limits a node's player connections, to fit a 64 MB budget.
	maxSockets = 4000
	// maxQueuedBytes limits all send queues together, and maxLargeMessageBytes the memory reserved
	// for large incoming messages.
	maxQueuedBytes       = 16 << 20
	maxLargeMessageBytes = 16 << 20
)

// maintenanceInterval is the interval for expiring peers and checking the mode.
const maintenanceInterval = 10 * time.Second

// Options configures a Server.
type Options struct {
	Self string      // this node's ID
	Mode func() Mode // returns the current mode
	// Home returns the node that hosts the cluster's swarms. Home and Network are nil on a
	// standalone node.
	Home    func() string
	Network Network
	Metrics prometheus.Registerer
	Videos  Videos // may be nil
}

// Server is the tracker's WebSocket endpoint. It is safe for concurrent use.
type Server struct {
	Options
	upgrader  websocket.Upgrader
	forwarded prometheus.Counter
	refused   prometheus.Counter
	host      *hostLink // forwards players' messages if another node hosts the swarms

	queueBudget, largeMessageBudget byteBudget

	sharerJoined chan struct{} // wakes notifyWithdrawals

	stopCtx context.Context
	stop    context.CancelFunc
	wg      sync.WaitGroup // connection goroutines

	mu         sync.Mutex // guards the fields below; never held during I/O
	closed     bool
	lastNumber uint64 // number of the newest connection
	clients    map[uint64]*client
	sharers    map[string][]*client // players by the video that they share, until told to stop sharing it
	inbound    map[string]*nodeConn // connections from forwarding nodes, by node ID

	swarmsMu sync.Mutex // guards swarms
	swarms   *swarm.Swarms
}

// New returns a server, whose Run method must be called. It fails if the metrics are already
// registered.
func New(o Options) (*Server, error) {
	s := &Server{Options: o, clients: map[uint64]*client{}, inbound: map[string]*nodeConn{}, swarms: swarm.New()}
	s.sharers, s.sharerJoined = map[string][]*client{}, make(chan struct{}, 1)
	s.queueBudget.size, s.largeMessageBudget.size = maxQueuedBytes, maxLargeMessageBytes
	s.stopCtx, s.stop = context.WithCancel(context.Background())
	s.host = &hostLink{queue: make(chan frame, maxNodeQueue), server: s}
	s.upgrader = websocket.Upgrader{
		// Connections are idle most of the time, so keep their buffers small.
		ReadBufferSize: 512, WriteBufferSize: 4 << 10, WriteBufferPool: &sync.Pool{},
		// Allow any origin, because players of other instances connect too. No cookies are used.
		CheckOrigin: func(*http.Request) bool { return true },
		Error: func(w http.ResponseWriter, _ *http.Request, status int, reason error) {
			httpd.WriteError(w, &httpd.Error{Status: status, Message: "the P2P tracker requires a WebSocket connection: " + reason.Error()})
		},
	}
	f := obs.Try(o.Metrics)
	s.forwarded = f.Counter("shoal_tracker_passed_total", "WebRTC offers and answers relayed between viewers.")
	s.refused = f.Counter("shoal_tracker_refused_total", "Connections and messages rejected as invalid or over a limit.")
	f.GaugeFunc("shoal_tracker_sockets", "Players connected to this node's tracker.",
		func() float64 { return float64(s.Sockets()) })
	f.GaugeFunc("shoal_tracker_peers", "Peers in all swarms hosted on this node.", func() float64 {
		s.swarmsMu.Lock()
		defer s.swarmsMu.Unlock()
		_, peers := s.swarms.Len()
		return float64(peers)
	})
	return s, f.Err()
}

// Sockets returns the number of players connected to this node.
func (s *Server) Sockets() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clients)
}

var (
	errDisabled       = &httpd.Error{Status: http.StatusNotFound, Message: "P2P is disabled on this instance"}
	errTooManyPlayers = &httpd.Error{
		Status:  http.StatusServiceUnavailable,
		Message: "too many players are connected: try again in a minute",
	}
)

// ServeHTTP upgrades a player's request to a WebSocket and serves it in a new goroutine.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	mode := s.Mode()
	switch {
	case mode == Off:
		httpd.WriteError(w, errDisabled)
		return
	case s.Sockets() >= maxSockets:
		s.refused.Inc()
		httpd.WriteError(w, errTooManyPlayers)
		return
	}
	conn, err := s.upgrader.Upgrade(hijacker{w}, r, nil)
	if err != nil {
		return // Upgrade has sent the error response
	}
	c := &client{server: s, conn: conn, location: locationOf(r), video: r.URL.Query().Get(videoParameter), mode: mode}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.clients) >= maxSockets { // recheck under the lock
		_ = conn.Close()
		return
	}
	s.lastNumber++
	c.number = s.lastNumber
	s.clients[c.number] = c
	s.watch(c)
	s.wg.Go(c.readLoop)
}

// hijacker makes Hijack available through middleware that wraps the ResponseWriter.
type hijacker struct{ http.ResponseWriter }

// Hijack implements http.Hijacker.
func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(h.ResponseWriter).Hijack()
}

// locationOf returns a player's network location. The location is unknown behind a proxy, because
// all players share an address and forwarding headers can be forged.
func locationOf(r *http.Request) swarm.Location {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return swarm.Location{}
	}
	isProxied := len(r.Header["Forwarded"])+len(r.Header["X-Forwarded-For"])+len(r.Header["X-Real-Ip"]) > 0
	if isProxied {
		return swarm.Location{}
	}
	// The hall is the local network on which the guests of a venue watch.
	if nodes.SenderInHall(r, remote.Addr()) {
		return swarm.LocalLocationOf(remote.Addr())
	}
	return swarm.LocationOf(remote.Addr())
}

// Run expires peers until ctx ends, and then closes all connections.
func (s *Server) Run(ctx context.Context) error {
	s.wg.Go(s.host.run)
	s.wg.Go(func() { s.notifyWithdrawals(ctx) })
	previous := s.Mode()
	for range retry.Every(ctx, maintenanceInterval) {
		s.swarmsMu.Lock()
		s.swarms.Expire(time.Now())
		s.swarmsMu.Unlock()
		// Disconnect the players when the tracker is turned off, and also on a change to Asked, because
		// viewers who connected under the previous mode have not agreed to share. A change from Off to
		// Asked needs no such step, because nobody could connect while the tracker was off.
		mode := s.Mode()
		changedToAsked := mode == Asked && previous != Asked && previous != Off
		if mode == Off || changedToAsked {
			s.closeAll()
		}
		previous = mode
	}
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.stop()
	s.closeAll()
	s.wg.Wait()
	return nil
}

// closeAll closes all player connections. At shutdown, it also closes the connections from other
// nodes.
func (s *Server) closeAll() {
	s.mu.Lock()
	clients := make([]*client, 0, len(s.clients))
	for _, c := range s.clients {
		clients = append(clients, c)
	}
	var inbound []*nodeConn
	if s.closed {
		for _, link := range s.inbound {
			inbound = append(inbound, link)
		}
	}
	s.mu.Unlock()
	for _, c := range clients {
		_ = c.conn.Close()
	}
	for _, link := range inbound {
		_ = link.conn.Close()
	}
}

// route passes a local player's message to the node that hosts the swarms.
func (s *Server) route(c *client, text []byte) {
	if s.isHostedRemotely() {
		s.host.enqueue(frame{number: c.number, location: c.location, text: text})
		return
	}
	s.applyMessage(swarm.Socket{Node: s.Self, Number: c.number}, c.location, text)
}

// isHostedRemotely reports whether another node hosts the swarms.
func (s *Server) isHostedRemotely() bool {
	if s.Home == nil {
		return false
	}
	node := s.Home()
	return node != "" && node != s.Self
}

// applyMessage applies a message to the local swarms and delivers the resulting messages.
func (s *Server) applyMessage(from swarm.Socket, location swarm.Location, text []byte) {
	mode := s.Mode()
	if mode == Off {
		return
	}
	m, err := wire.Parse(text)
	if err != nil {
		s.refused.Inc()
		s.deliver(swarm.Envelope{To: from, Text: wire.AppendFailure(nil, nil, err.Error())})
		return
	}
	s.swarmsMu.Lock()
	// Handle m and collect the replies.
	localOnly := mode == Local
	messages := s.swarms.Hear(time.Now(), from, location, m, localOnly)
	s.swarmsMu.Unlock()
	for _, outgoing := range messages {
		if outgoing.To != from {
			s.forwarded.Inc()
		}
		s.deliver(outgoing)
	}
}

// deliver sends a message to a player on this or another node.
func (s *Server) deliver(outgoing swarm.Envelope) {
	s.mu.Lock()
	c, link := s.clients[outgoing.To.Number], s.inbound[outgoing.To.Node]
	s.mu.Unlock()
	switch {
	case outgoing.To.Node == s.Self && c != nil:
		c.send(outgoing.Text)
	case outgoing.To.Node != s.Self && link != nil:
		link.send(frame{number: outgoing.To.Number, text: outgoing.Text})
	}
}

// removeClient removes a player whose connection has ended.
func (s *Server) removeClient(c *client) {
	s.mu.Lock()
	delete(s.clients, c.number)
	s.unwatch(c)
	s.mu.Unlock()
	s.leaveSwarms(swarm.Socket{Node: s.Self, Number: c.number})
	if s.isHostedRemotely() {
		s.host.enqueue(frame{number: c.number}) // a frame without text reports the disconnect
	}
}

// leaveSwarms removes a closed connection's peers from the local swarms.
func (s *Server) leaveSwarms(from swarm.Socket) {
	s.swarmsMu.Lock()
	defer s.swarmsMu.Unlock()
	s.swarms.Leave(from)
}
