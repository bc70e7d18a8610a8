// Package volunteer runs a volunteer's relay. A relay is a machine outside the cluster that donates
// its upload bandwidth to public streams. It connects to every reachable node and receives streams
// in the same way as a node does (see package relay/peer). Nodes add the relay to swarms of
// viewers, and the relay uploads to those viewers. It also serves the streams on its own network.
//
// A relay keeps everything in memory. The first node that it connects to is its primary node. That
// node sends directives, which list the streams and the relay's parents and children. Package pool
// implements the node's side, and package link defines the protocol.
package volunteer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/webrtc/v4"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"shoal/internal/event/livecaptions"
	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/relay"
	"shoal/relay/peer"
	"shoal/relay/volunteer/link"
)

// Options configures a Relay.
type Options struct {
	Invitation  link.Invitation
	UploadLimit int64 // bit/s towards the Internet; viewers on the relay's own network do not count
	Version     string
	// Conn is the socket from which the relay dials, and on which it feeds other relays.
	// The caller closes it after Run.
	Conn   net.PacketConn
	Window live.Config
	// WebURLs returns where nodes with the given addresses accept TCP connections, as carrier.URLs
	// does. If it is nil, the relay uses only Conn.
	WebURLs func(addresses []string) []string
	// ViewerConn, if set, is the socket for all viewers on the Internet. Run closes it. The relay then
	// also limits those viewers by the CPU load of the process.
	ViewerConn *net.UDPConn
	// RandomPort means that ViewerConn may have another port after a restart.
	RandomPort bool
	// MapPort makes the relay ask the router to forward the port of ViewerConn.
	MapPort bool
	// WebRTC, if set, replaces the default way to create peer connections.
	WebRTC  *webrtc.API
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Relay is a volunteer's relay. It is safe for concurrent use.
type Relay struct {
	// Streams supplies the streams for the relay's HLS server. That server must use the Relay as
	// its gate (access check).
	Streams *peer.Relay
	// LocalBytes counts the bytes that the HTTP server sends.
	LocalBytes atomic.Int64

	opts          Options
	transport     *quic.Transport
	audience      *audience.Audience
	uploadLimiter *rate.Limiter // in bytes
	tasks         sync.WaitGroup
	parents       *parents
	captions      *livecaptions.Feeds
	port          *viewerPort  // nil without Options.ViewerConn
	load          atomic.Int32 // the process's CPU load in percent; see measureLoad
	children      sync.Map     // connected child relays: a link.Conn for each relay ID

	swarmCount, remoteViewers atomic.Int64
	remoteBytes               atomic.Int64

	mu         sync.Mutex
	nodes      []*node     // connected, oldest first; the first is the primary
	knownNodes []link.Peer // nodes listed in the latest directive
	problem    error       // why there is no connection
}

// New returns a Relay. It sends nothing until Run.
func New(o Options) *Relay {
	if o.WebURLs == nil {
		o.WebURLs = func([]string) []string { return nil }
	}
	bytesPerSecond := o.UploadLimit / 8
	burstBytes := int(min(bytesPerSecond*burstSeconds, 1<<30)) // must fit a 32-bit int
	r := &Relay{
		opts: o, transport: newTransport(o.Conn), audience: audience.New(audience.DefaultConfig(), prometheus.NewRegistry()),
		uploadLimiter: rate.NewLimiter(rate.Limit(bytesPerSecond), burstBytes),
	}
	if o.ViewerConn != nil {
		r.port = newViewerPort(r)
	}
	r.parents = &parents{relay: r, conns: map[string]link.Conn{}, failed: map[string]time.Time{}}
	r.Streams = peer.New(peer.Options{
		Self: o.Invitation.Secret.ID(), Network: network{r}, Hub: live.NewHub(o.Window), Log: o.Log, Metrics: o.Metrics,
		Others: r.sources, Parents: r.parents,
		Source: func(id media.LiveID) (string, bool) {
			if all := r.sources(id); len(all) > 0 {
				return all[0], true
			}
			return "", false
		},
	})
	r.captions = livecaptions.NewRelay(r.hasCaptions, r.openCaptions)
	r.registerMetrics()
	return r
}

// Run keeps the relay connected until ctx ends. A revoked relay keeps running, to show its status.
func (r *Relay) Run(ctx context.Context) error {
	config, err := r.opts.Invitation.Secret.TLS(r.opts.Invitation.Cluster)
	if err != nil {
		return err
	}
	listenConfig, err := r.opts.Invitation.Secret.TLS("") // accepts any key; serveChild checks the child's ID
	if err != nil {
		return err
	}
	listener, err := r.transport.Listen(listenConfig, childConfig)
	if err != nil {
		return fmt.Errorf("listen for other relays: %w", err)
	}
	r.tasks.Go(func() { r.acceptChildren(ctx, listener) })
	r.tasks.Go(func() { r.maintainTree(ctx) })
	if r.port != nil {
		defer r.port.Close()
		r.tasks.Go(func() { r.measureLoad(ctx) })
		r.tasks.Go(func() { r.port.keepProbing(ctx) })
		if r.opts.MapPort {
			r.tasks.Go(func() { r.port.keepMapped(ctx) })
		}
	}
	r.maintainNodes(ctx, config)
	r.tasks.Wait()
	r.Streams.Close()
	return r.transport.Close()
}

// stream returns a stream's entry in the primary node's directive.
func (r *Relay) stream(id media.LiveID) (link.Stream, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.nodes) == 0 {
		return link.Stream{}, false
	}
	return r.nodes[0].stream(id)
}

// Admit implements relay.Gate. A relay serves only public and unlisted streams, so it ignores
// tokens.
func (r *Relay) Admit(id media.LiveID, _ string) relay.Verdict {
	if _, ok := r.stream(id); ok {
		return relay.Open
	}
	if state, _ := r.state(); state == Connecting {
		return relay.Unavailable
	}
	return relay.Unknown
}

var _ relay.FullGate = (*Relay)(nil)

// AdmitEpoch implements relay.WindowGate. It admits every epoch (encoder connection) of a listed
// stream, because the nodes check the epoch of all that they send. They withdraw older media through
// FirstSegment instead.
func (r *Relay) AdmitEpoch(id media.LiveID, _ media.Epoch, _ bool) bool {
	_, ok := r.stream(id)
	return ok
}

// FirstKept implements relay.RewindGate. It returns the first segment after the last talk that must
// not be recorded. A relay offers no rewinding, but it fills breaks by repeating a frame, which must
// not come from an earlier segment. For an unknown stream, the result excludes every segment.
func (r *Relay) FirstKept(id media.LiveID) uint64 {
	s, ok := r.stream(id)
	if !ok {
		return math.MaxUint64
	}
	return s.FirstKept
}

// FirstSegment implements relay.SegmentGate. It returns the lowest segment number that may be served.
func (r *Relay) FirstSegment(id media.LiveID) (buffered, recorded uint64) {
	s, _ := r.stream(id)
	return s.First, s.First
}

// sources returns the possible upstream nodes for a stream. Nodes that already have the stream come
// first.
func (r *Relay) sources(id media.LiveID) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var holders, others []string
	for _, n := range r.nodes {
		s, ok := n.stream(id)
		if s.Held {
			holders = append(holders, n.id)
		} else if ok {
			others = append(others, n.id)
		}
	}
	return slices.Concat(holders, others)
}

// forgetWithdrawn drops the streams that the relay may no longer serve.
func (r *Relay) forgetWithdrawn() {
	for _, s := range r.Streams.Hub.Streams() {
		if r.Admit(s.ID(), "") == relay.Unknown {
			r.Streams.Hub.Drop(s)
		}
	}
}

// State is the state of a relay's connection to its cluster.
type State string

// The states.
const (
	Connecting State = "connecting"
	Connected  State = "connected"
	Revoked    State = "revoked"
)

// state returns the relay's State and, if it is known, why the relay is not connected.
func (r *Relay) state() (State, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.nodes) > 0 {
		return Connected, nil
	}
	if errors.Is(r.problem, errRevoked) {
		return Revoked, r.problem
	}
	return Connecting, r.problem
}

func (r *Relay) usage() link.Usage {
	return link.Usage{
		Swarms:        int(min(r.swarmCount.Load(), link.MaxSwarms)),
		RemoteViewers: int(r.remoteViewers.Load()),
		LocalViewers:  r.audience.Total(time.Now()),
		RemoteBytes:   r.remoteBytes.Load(),
		LocalBytes:    r.LocalBytes.Load(),
		CPULimited:    r.load.Load() >= fullLoad,
	}
}

// network implements peer.Network.
type network struct{ *Relay }

func (n network) Open(ctx context.Context, id, _ string) (net.Conn, error) {
	if to := n.node(id); to != nil {
		return to.openMedia(ctx)
	}
	if parent, ok := n.parents.conn(id); ok {
		return parent.Open(ctx)
	}
	return nil, fmt.Errorf("not connected to %s", id)
}
