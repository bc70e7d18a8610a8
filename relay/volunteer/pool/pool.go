// Package pool manages volunteers' relays on a node. A relay is an outside machine that donates
// upload bandwidth. The package stores the relays' invitations, serves their connections, and adds
// them to swarms (groups of viewers who share a stream) that lack uploaders.
//
// A relay is not a cluster member and is not trusted. It receives only media that an anonymous
// viewer with a link could watch. Its reports affect only how much the node uses it.
package pool

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/catalog/siteconfig"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/obs"
	"shoal/internal/sys/retry"
	"shoal/relay"
	"shoal/relay/mesh"
	"shoal/relay/volunteer/link"
)

// reviewInterval is how often revocations, streams and swarms are checked while a relay
// is connected.
const reviewInterval = 250 * time.Millisecond

// Mesh is the node's viewer mesh. mesh.Server implements it.
type Mesh interface {
	Needs() []mesh.Need
	ServeRelay(conn net.Conn, n mesh.Need, host string) error
}

// Options configures a Pool.
type Options struct {
	Self     string
	Settings *siteconfig.Store
	// Port is the node's UDP port, or 0 if clustering is disabled and relays cannot connect.
	Port int
	// Nodes lists the nodes that carry media, this one first.
	Nodes func() []link.Peer
	// Peers lists the other nodes that are online, and Open connects to one of them.
	Peers func() []string
	Open  rpc.Open

	// Streams lists the running and recently ended streams. The pool offers a stream to relays only
	// if Gate admits it without a token.
	Streams func() []link.Stream
	Gate    relay.Gate
	// ServeMedia serves a relay's request for media. It is normally peer.Relay.ServeGuest.
	ServeMedia func(id string, c net.Conn, gate relay.Gate, reject func(error))
	Mesh       Mesh
	// ServeCaptions, if set, serves a relay's request for live captions.
	ServeCaptions func(context.Context, net.Conn)
	// STUN, if set, returns the URI of the node's STUN server for a relay that has dialed the given
	// address, or "".
	STUN func(dialed string) string
	// Obstacle returns a code for the setting that prevents relays from serving remote viewers, or
	// "" if there is none. See Status.Obstacle.
	Obstacle func() string

	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Pool holds the relays that are connected to a node. It is safe for concurrent use.
type Pool struct {
	opts     Options
	setting  func(context.Context) (*setting, error)
	sent     prometheus.Counter
	rejected *prometheus.CounterVec
	running  sync.WaitGroup
	added    chan struct{} // wakes Run when a relay connects

	// Owned by Run.
	recruitedAt map[link.Join]time.Time // when each swarm last got a relay
	trees       trees
	plannedAt   time.Time // when trees was last planned

	mu       sync.Mutex
	closed   bool
	sessions map[string]*session // by relay ID
	problems map[string]string   // why a relay was last rejected
}

// New returns a Pool. The caller must register the TLS and Serve methods for link.ALPN, register
// ServeStatus under StatusService, and call Run.
func New(o Options) *Pool {
	f := obs.Must(o.Metrics)
	p := &Pool{
		opts: o, setting: siteconfig.Cached[setting](o.Settings, settingName),
		recruitedAt: map[link.Join]time.Time{}, sessions: map[string]*session{}, problems: map[string]string{},
		added:    make(chan struct{}, 1),
		sent:     f.Counter("shoal_relays_sent_bytes_total", "Bytes sent to volunteers' relays."),
		rejected: f.CounterVec("shoal_relays_rejected_total", "Relay connections that this node closed, by reason.", "reason"),
	}
	// Create both series now, so that they are exported with a value of 0.
	p.rejected.WithLabelValues("revoked")
	p.rejected.WithLabelValues("protocol")
	f.GaugeFunc("shoal_relays_connections", "Volunteers' relays connected to this node.", func() float64 { return float64(len(p.list())) })
	return p
}

// TLS returns the configuration for a relay's handshake.
func (p *Pool) TLS(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	s, err := p.setting(hello.Context())
	switch {
	case err != nil:
		return nil, err
	case s == nil:
		return nil, errors.New("no relay has been invited")
	case hello.ServerName != "" && hello.ServerName != p.opts.Self:
		return nil, errors.New("the relay is looking for another node")
	}
	config, err := s.Secret.TLS("") // accepts any key; serve checks the relay's ID after the handshake
	if err == nil {
		config.NextProtos = append(config.NextProtos, link.MediaALPN)
	}
	return config, err
}

// Run supervises the relays until ctx ends, and then disconnects them.
func (p *Pool) Run(ctx context.Context) error {
	hasRelays := func() bool { return len(p.list()) > 0 }
	for range retry.WhileBusy(ctx, reviewInterval, hasRelays, p.added) {
		if sessions := p.list(); len(sessions) > 0 {
			p.review(ctx, sessions)
		}
	}
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	for _, s := range p.list() {
		s.conn.Close(link.CodeNoError, "the server is shutting down")
	}
	p.running.Wait()
	return nil
}

// review disconnects revoked relays, and replans the trees in which relays feed each other when
// that is due. It then sends each relay its directive (the list of nodes, streams, parents and
// children), and adds relays to swarms.
func (p *Pool) review(ctx context.Context, sessions []*session) {
	invited, err := p.setting(ctx)
	knowsInvitations := err == nil // if the list cannot be read, no relay is disconnected
	directive := p.directive()
	if time.Since(p.plannedAt) >= planInterval {
		p.trees, p.plannedAt = p.trees.next(directive.Streams, candidates(sessions)), time.Now()
	}
	for _, s := range sessions {
		if knowsInvitations && !invited.has(s.id) {
			s.conn.Close(link.CodeRevoked, revokedMessage)
		}
		// Once packet loss has limited the relay's QUIC connection, every directive asks it to use
		// TCP.
		if s.lossySince.Load() == nil && s.monitor.NeedsTCP(s.conn.ConnectionStats(), time.Now()) {
			s.lossySince.Store(new(time.Now()))
		}
		directive.Lossy = s.lossySince.Load() != nil
		if p.opts.STUN != nil {
			directive.STUN = p.opts.STUN(s.report.Load().Dialed)
		}
		s.queueDirective(p.trees.directiveFor(s.id, *directive))
	}
	p.recruit(sessions)
}

// directive builds the part of a directive that is the same for all relays.
func (p *Pool) directive() *link.Directive {
	d := &link.Directive{Node: p.opts.Self}
	for _, n := range p.opts.Nodes() {
		d.Nodes = append(d.Nodes, link.Peer{ID: n.ID, Addresses: link.Addresses(n.Addresses)})
	}
	for _, s := range p.opts.Streams() {
		if p.opts.Gate.Admit(s.ID, "") == relay.Open && len(d.Streams) < link.MaxStreams {
			s.First, _ = relay.FirstSegment(p.opts.Gate, s.ID)
			if gate, ok := p.opts.Gate.(relay.RewindGate); ok {
				s.FirstKept = gate.FirstKept(s.ID)
			}
			d.Streams = append(d.Streams, s)
		}
	}
	return d
}

func (p *Pool) list() []*session {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.sessions))
}

// add registers a session, and returns the same relay's previous session, if any. It returns false
// if the pool has stopped.
func (p *Pool) add(s *session) (previous *session, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, false
	}
	p.running.Add(1)
	previous, p.sessions[s.id] = p.sessions[s.id], s
	retry.Wake(p.added)
	return previous, true
}

func (p *Pool) remove(s *session) {
	defer p.running.Done()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sessions[s.id] == s {
		delete(p.sessions, s.id)
	}
}
