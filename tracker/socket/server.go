package socket

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/httpd"
	"shoal/tracker/swarm"
	"shoal/tracker/wire"
)

// Path is where players look for the tracker of an instance.
const Path = "/tracker/socket"

// Mode says which viewers may meet.
type Mode uint8

// The modes.
const (
	Off   Mode = iota // none: there is no tracker
	Local             // those of one network: no address of a viewer leaves it
	On                // all
)

const (
	// maxSockets bounds the viewers that are connected to a node: a board has 64 MB for them.
	maxSockets = 4000
	// maxQueued and maxLong bound, in bytes, what waits for all players together, and long messages while they come in.
	maxQueued = 16 << 20
	maxLong   = 16 << 20
)

// attend is how often it is looked who is gone, and whether the mode is another one.
const attend = 10 * time.Second

// Options are what a Server is made of.
type Options struct {
	Self string
	Mode func() Mode
	// Home names the node at which the cluster's viewers meet; nil for a node that is alone, like Network.
	Home    func() string
	Network Network
	Metrics prometheus.Registerer
}

// Server takes players' connections. Safe for concurrent use.
type Server struct {
	Options
	upgrader websocket.Upgrader
	passed   prometheus.Counter
	refused  prometheus.Counter
	home     *home

	queued, long room

	stopping context.Context
	stop     context.CancelFunc
	all      sync.WaitGroup // goroutines of connections

	mu      sync.Mutex // guards what follows; nothing is sent under it
	closed  bool
	last    uint64 // number of the newest connection
	clients map[uint64]*client
	guests  map[string]*line // nodes whose viewers meet here

	hall   sync.Mutex // guards swarms
	swarms *swarm.Swarms
}

// New makes a server; Run must be called. It fails if its metrics are there already.
func New(o Options) (*Server, error) {
	s := &Server{Options: o, clients: map[uint64]*client{}, guests: map[string]*line{}, swarms: swarm.New()}
	s.queued.size, s.long.size = maxQueued, maxLong
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.home = &home{queue: make(chan frame, waiting), server: s}
	s.upgrader = websocket.Upgrader{
		// Most of a connection's life nothing is said: what it holds for that is small.
		ReadBufferSize: 512, WriteBufferSize: 4 << 10, WriteBufferPool: &sync.Pool{},
		CheckOrigin: func(*http.Request) bool { return true }, // players of other instances come too, and nobody is known by a cookie
		Error: func(w http.ResponseWriter, _ *http.Request, status int, reason error) {
			httpd.WriteError(w, &httpd.Error{Status: status, Message: "the P2P tracker requires a WebSocket connection: " + reason.Error()})
		},
	}
	s.passed = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "shoal_tracker_passed_total", Help: "WebRTC offers and answers relayed between viewers.",
	})
	s.refused = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "shoal_tracker_refused_total", Help: "Connections and messages rejected as invalid or over a limit.",
	})
	gauge := func(name, help string, value func() int) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
	}
	err := errors.Join(
		o.Metrics.Register(s.passed),
		o.Metrics.Register(s.refused),
		o.Metrics.Register(gauge("shoal_tracker_sockets", "Players connected to this node's tracker.", s.sockets)),
		o.Metrics.Register(gauge("shoal_tracker_peers", "Peers in all swarms hosted on this node.", func() int {
			s.hall.Lock()
			defer s.hall.Unlock()
			_, peers := s.swarms.Len()
			return peers
		})),
	)
	if err != nil {
		return nil, fmt.Errorf("register tracker metrics: %w", err)
	}
	return s, nil
}

func (s *Server) sockets() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clients)
}

var (
	noTracker = &httpd.Error{Status: http.StatusNotFound, Message: "P2P is disabled on this instance"}
	full      = &httpd.Error{Status: http.StatusServiceUnavailable, Message: "too many players are connected: try again in a minute"}
)

// ServeHTTP takes a player's connection. It returns when that stands.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case s.Mode() == Off:
		httpd.WriteError(w, noTracker)
		return
	case s.sockets() >= maxSockets:
		s.refused.Inc()
		httpd.WriteError(w, full)
		return
	}
	conn, err := s.upgrader.Upgrade(hijacker{w}, r, nil)
	if err != nil {
		return // who asked has been told
	}
	c := &client{server: s, conn: conn, place: placeOf(r)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.clients) >= maxSockets { // others came at the same time
		_ = conn.Close()
		return
	}
	s.last++
	c.number = s.last
	s.clients[c.number] = c
	s.all.Go(c.read)
}

// hijacker gives the connection of an answer that others stand around.
type hijacker struct{ http.ResponseWriter }

// Hijack implements http.Hijacker.
func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(h.ResponseWriter).Hijack()
}

// placeOf says where a player is. Behind a proxy all have its address, and what it says of them anybody can say: nothing is known.
func placeOf(r *http.Request) swarm.Place {
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || len(r.Header["Forwarded"])+len(r.Header["X-Forwarded-For"])+len(r.Header["X-Real-Ip"]) > 0 {
		return swarm.Place{}
	}
	return swarm.PlaceOf(at.Addr())
}

// Run keeps order until ctx ends, and then ends all connections.
func (s *Server) Run(ctx context.Context) error {
	s.all.Go(s.home.run)
	t := time.NewTicker(attend)
	defer t.Stop()
	for ctx.Err() == nil {
		select {
		case <-t.C:
			s.hall.Lock()
			s.swarms.Expire(time.Now())
			s.hall.Unlock()
			if s.Mode() == Off {
				s.dismiss()
			}
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.stop()
	s.dismiss()
	s.all.Wait()
	return nil
}

// dismiss ends all connections.
func (s *Server) dismiss() {
	s.mu.Lock()
	clients := make([]*client, 0, len(s.clients))
	for _, c := range s.clients {
		clients = append(clients, c)
	}
	var guests []*line
	if s.closed {
		for _, l := range s.guests {
			guests = append(guests, l)
		}
	}
	s.mu.Unlock()
	for _, c := range clients {
		_ = c.conn.Close()
	}
	for _, l := range guests {
		_ = l.conn.Close()
	}
}

// hear takes what a player of this node says to where it is heard.
func (s *Server) hear(c *client, text []byte) {
	if s.away() {
		s.home.tell(frame{c.number, c.place, text})
		return
	}
	s.meet(swarm.Socket{Node: s.Self, Number: c.number}, c.place, text)
}

// away says whether viewers meet at another node.
func (s *Server) away() bool {
	if s.Home == nil {
		return false
	}
	node := s.Home()
	return node != "" && node != s.Self
}

// meet hears a message here, and tells whom it concerns.
func (s *Server) meet(from swarm.Socket, place swarm.Place, text []byte) {
	mode := s.Mode()
	if mode == Off {
		return
	}
	m, err := wire.Parse(text)
	if err != nil {
		s.refused.Inc()
		s.deliver(swarm.Letter{To: from, Text: wire.AppendFailure(nil, nil, err.Error())})
		return
	}
	s.hall.Lock()
	letters := s.swarms.Hear(time.Now(), from, place, m, mode == Local)
	s.hall.Unlock()
	for _, l := range letters {
		if l.To != from {
			s.passed.Inc()
		}
		s.deliver(l)
	}
}

// deliver tells a player something, wherever he is connected.
func (s *Server) deliver(l swarm.Letter) {
	s.mu.Lock()
	c, guest := s.clients[l.To.Number], s.guests[l.To.Node]
	s.mu.Unlock()
	switch {
	case l.To.Node == s.Self && c != nil:
		c.send(l.Text)
	case l.To.Node != s.Self && guest != nil:
		guest.send(frame{number: l.To.Number, text: l.Text})
	}
}

// leave forgets a player whose connection has ended.
func (s *Server) leave(c *client) {
	s.mu.Lock()
	delete(s.clients, c.number)
	s.mu.Unlock()
	s.part(swarm.Socket{Node: s.Self, Number: c.number})
	if s.away() {
		s.home.tell(frame{number: c.number})
	}
}

func (s *Server) part(from swarm.Socket) {
	s.hall.Lock()
	defer s.hall.Unlock()
	s.swarms.Leave(from)
}
