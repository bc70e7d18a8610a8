// Package mesh coordinates peer-to-peer delivery of live streams. Viewers pass LL-HLS parts to each
// other over WebRTC. Over one WebSocket per viewer, the node publishes the playlist and the hash of
// each part, assigns parents and children, and relays session descriptions. A Scope selects which
// viewers may be linked, and a Need describes an audience that would benefit from a volunteer's
// relay. See docs/design/mesh.md.
package mesh

import (
	"bufio"
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
	"shoal/relay/mesh/wire"
)

// Prefix starts the path of a mesh, and Pattern is the ServeMux pattern for a Server.
const (
	Prefix  = "/mesh/"
	Pattern = Prefix + "{stream}/{rendition}"
)

const defaultMaxPeers = 5000

// Options configures a Server.
type Options struct {
	Source *relay.Source
	// Scope returns the current sharing setting.
	Scope func() Scope
	// IsListed reports whether a stream is public rather than unlisted. The scope Asked needs it.
	IsListed func(media.LiveID) bool
	// Busy reports whether the node is so loaded that even viewers on its own LAN should share
	// parts.
	Busy func() bool
	// STUN returns the URI of the node's STUN server for a viewer, or "".
	STUN func(*http.Request) string
	// SpareRate, if set, returns the unused part of the node's line in bit/s, and false if the
	// line's speed is unknown. It limits the parts that peers fetch over their sockets.
	SpareRate func() (int64, bool)
	// OnShortage, if set, is called when parts have to wait for the line. It must not block.
	OnShortage func()
	// PartHoldBack is the PART-HOLD-BACK value of the HLS playlists, in part targets.
	PartHoldBack float64
	// MaxPeers limits connections. The default is 5,000.
	MaxPeers int
	Metrics  prometheus.Registerer
}

// Server hosts one swarm for each rendition that has peers on this node. A swarm is a group of
// peers who share parts.
type Server struct {
	opts     Options
	upgrader websocket.Upgrader
	metrics  *metrics
	running  sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	peerCount int
	swarms    map[swarmKey]*swarm
}

type swarmKey struct {
	stream    *live.Stream
	rendition media.RenditionID
	scope     Scope
}

var (
	errNotShared = &httpd.Error{Status: http.StatusForbidden, Message: "P2P sharing is not available for this stream or network"}
	errNotLive   = &httpd.Error{Status: http.StatusNotFound, Message: "stream or rendition is not live"}
	errProtocol  = &httpd.Error{Status: http.StatusBadRequest, Message: "expected a WebSocket with subprotocol " + wire.Subprotocol}
	errFull      = &httpd.Error{Status: http.StatusServiceUnavailable, Message: "the server is not accepting more peers"}
)

// New returns a Server. The caller must close it.
func New(o Options) *Server {
	o.MaxPeers = cmp.Or(o.MaxPeers, defaultMaxPeers)
	return &Server{
		opts: o, metrics: newMetrics(o.Metrics), swarms: map[swarmKey]*swarm{},
		upgrader: websocket.Upgrader{
			Subprotocols: []string{wire.Subprotocol}, ReadBufferSize: 512, WriteBufferPool: &sync.Pool{},
			// Any origin may connect, because the mesh carries only public media and uses
			// no cookies.
			CheckOrigin: func(*http.Request) bool { return true },
		},
	}
}

// ServeHTTP accepts a peer and returns once it is connected.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	swarm, loc, err := s.admit(r)
	if err != nil {
		s.metrics.refused.Inc()
		httpd.WriteError(w, err)
		return
	}
	conn, err := s.upgrader.Upgrade(hijacker{w}, r, nil)
	if err != nil {
		s.release(swarm) // Upgrade has sent the response
		return
	}
	c := newClient(swarm, newWebSocket(conn), loc, s.opts.STUN(r))
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	c.addr = from.Addr()
	c.omitsPlaylist = r.URL.Query().Has(wire.NoPlaylist)
	go func() {
		defer s.release(swarm)
		c.run()
	}()
}

func (s *Server) admit(r *http.Request) (*swarm, location, error) {
	id, scope := media.LiveID(r.PathValue("stream")), s.opts.Scope()
	loc, ok := locate(r, scope)
	if !ok || !s.isPublic(id) {
		return nil, loc, errNotShared
	}
	if !slices.Contains(websocket.Subprotocols(r), wire.Subprotocol) {
		return nil, loc, errProtocol
	}
	rendition := media.RenditionID(r.PathValue("rendition"))
	stream, err := s.opts.Source.Find(r.Context(), relay.Request{Stream: id})
	if err != nil {
		return nil, loc, errNotLive
	}
	if stream.Window(rendition) == nil {
		return nil, loc, errNotLive
	}
	swarm, err := s.acquire(swarmKey{stream, rendition, scope})
	return swarm, loc, err
}

// acquire reserves a place in a swarm, starting the swarm if necessary.
func (s *Server) acquire(key swarmKey) (*swarm, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.peerCount >= s.opts.MaxPeers {
		return nil, errFull
	}
	sw := s.swarms[key]
	if sw == nil || sw.ctx.Err() != nil {
		sw = newSwarm(s, key)
		s.swarms[key] = sw
		s.running.Go(sw.run)
	}
	sw.refs++
	s.peerCount++
	s.metrics.peers.Inc()
	s.running.Add(1)
	return sw, nil
}

func (s *Server) release(sw *swarm) {
	defer s.running.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peerCount--
	s.metrics.peers.Dec()
	if sw.refs--; sw.refs == 0 {
		sw.stop(context.Canceled)
		if s.swarms[sw.swarmKey] == sw {
			delete(s.swarms, sw.swarmKey)
		}
	}
}

// SavedBitrate returns how many bits per second this node's viewers of a stream receive from each
// other, according to their reports.
func (s *Server) SavedBitrate(id media.LiveID) (total int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, sw := range s.swarms {
		if key.stream.ID() == id {
			total += sw.savedBitrate.Load()
		}
	}
	return total
}

// Close disconnects all peers and waits for their goroutines.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	for _, sw := range s.swarms {
		sw.stop(closeError(websocket.CloseGoingAway, "server is shutting down"))
	}
	s.mu.Unlock()
	s.running.Wait()
}

// hijacker hijacks the connection through wrapped ResponseWriters. The WebSocket upgrader cannot
// unwrap them itself.
type hijacker struct{ http.ResponseWriter }

var _ http.Hijacker = hijacker{}

// Hijack implements http.Hijacker.
func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(h.ResponseWriter).Hijack()
}
