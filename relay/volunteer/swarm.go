package volunteer

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"time"

	"github.com/pion/interceptor"
	pion "github.com/pion/webrtc/v4"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
	"shoal/internal/network/webrtc"
	meshpeer "shoal/relay/mesh/peer"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
	"shoal/relay/volunteer/link"
)

// A swarm is a group of viewers who share a stream's parts with each other over WebRTC. A node asks
// the relay to join a swarm that lacks uploaders. A link is the relay's connection to one viewer,
// and the slots that the relay offers determine how many viewers the node assigns to it.

const (
	// burstSeconds is the burst size of the upload limiter, in seconds at the full rate. A burst is
	// needed because all viewers receive each keyframe at the same time.
	burstSeconds = 2
	maxJoinSize  = 1 << 10 // bytes
	// Bounds of a link's minimum congestion window, in bytes.
	minWindow, maxWindow = 20 << 10, 512 << 10
)

// linkAPI returns the factory for a connection that carries the given bit rate.
func (r *Relay) linkAPI(bitRate int) *pion.API {
	if r.opts.WebRTC != nil {
		return r.opts.WebRTC
	}
	s := meshpeer.RelaySettings()
	if r.port != nil {
		s.SetICEUDPMux(r.port.Port)
	}
	// SCTP mistakes a radio link's random packet loss for congestion. With a round trip of 80 ms
	// and 1% loss, it would carry only 1.5 Mbit/s. The congestion window is therefore never smaller
	// than a third of a second of the stream. That is safe because the stream's own rate limits
	// what is sent, and a viewer closes a link that cannot keep up.
	bytesPerSecond := bitRate / 8
	window := uint32(min(max(bytesPerSecond/3, minWindow), maxWindow))
	s.SetSCTPMinCwnd(window)
	s.SetSCTPFastRtxWnd(window / 4)
	s.EnableSCTPZeroChecksum(true) // DTLS already protects each packet (RFC 9653)
	// Behind symmetric NAT, a viewer's only usable address is the one that its checks come from.
	s.SetPrflxAcceptanceMinWait(0)
	webrtc.UseCheapDTLS(&s)
	return pion.NewAPI(
		pion.WithSettingEngine(s),
		pion.WithMediaEngine(&pion.MediaEngine{}),
		pion.WithInterceptorRegistry(&interceptor.Registry{}),
	)
}

// acceptSwarms joins a swarm for each QUIC stream that the node opens. It returns when the
// connection to the node ends.
func (r *Relay) acceptSwarms(n *node) {
	for {
		stream, err := n.conn.Accept(n.conn.Context())
		if err != nil {
			return
		}
		r.tasks.Go(func() {
			defer stream.Close()
			reason := r.runSwarm(n, stream)
			r.opts.Log.Debug("left swarm", "error", reason)
		})
	}
}

// runSwarm reads a link.Join from a QUIC stream, and takes part in that swarm until the QUIC stream
// ends.
func (r *Relay) runSwarm(n *node, stream net.Conn) error {
	ctx := n.conn.Context()
	lines := rpc.Service{MaxSize: maxJoinSize}.Attach(context.Background(), stream)
	join, err := link.ReadMessage(n.conn, lines, link.ParseJoin)
	if err != nil {
		return err
	}
	defer r.swarmCount.Add(-1)
	if r.swarmCount.Add(1) > link.MaxSwarms {
		return errors.New("too many swarms")
	}
	if _, err := r.Streams.Follow(ctx, join.Stream); err != nil {
		return err
	}
	// Slots gives each swarm an equal share of the upload bandwidth. Admit lowers that number of slots
	// to what the CPU allows, given how many are in use.
	o := meshpeer.RelayOptions{
		LinkAPI: func() *pion.API { return r.linkAPI(r.bitRate(join)) },
		Admit:   func(used int) int { return cpuSlots(used, int(r.load.Load()), runtime.GOMAXPROCS(0)) },
		Fetch:   func(ctx context.Context, p wire.Part) ([]byte, error) { return r.awaitPart(ctx, join.Stream, p.Name) },
		Slots:   func() int { return link.Slots(r.meshBudget()/r.swarmCount.Load(), r.bitRate(join)) },
		Intercept: func(h scheduler.Host) scheduler.Host {
			return &meter{Host: h, relay: r, served: map[wire.PeerID]bool{}}
		},
	}
	if r.port != nil {
		o.Candidates = func(stunURI string) []netip.AddrPort { return r.port.candidates(ctx, n, stunURI) }
	}
	return meshpeer.RunRelay(ctx, bufferedConn{Conn: stream, lines: lines}, o)
}

// bufferedConn continues reading a QUIC stream after its first line. It reads through the line
// reader, which may have buffered further bytes.
type bufferedConn struct {
	net.Conn
	lines *rpc.Conn
}

func (c bufferedConn) Read(b []byte) (int, error) { return c.lines.Read(b) }

// bitRate returns the recent bit rate of a swarm's rendition, or 0 if the relay does not have it.
func (r *Relay) bitRate(j link.Join) int {
	s, ok := r.Streams.Stream(j.Stream)
	if !ok {
		return 0
	}
	return windowBitRate(s.Window(j.Rendition))
}

func windowBitRate(w *live.Window) int {
	if w == nil {
		return 0
	}
	var bytes, seconds float64
	for _, seg := range w.Segments {
		bytes, seconds = bytes+float64(seg.Size), seconds+seg.Duration.Seconds()
	}
	// The bounds prevent a division by zero, and an overflow of a 32-bit int.
	return int(min(8*bytes/max(seconds, 0.1), 1<<30))
}

// awaitPart returns a part from the relay's copy of a stream. It waits, because the part's
// announcement can arrive before the part.
func (r *Relay) awaitPart(ctx context.Context, id media.LiveID, file string) ([]byte, error) {
	name, ok := m3u8.ParseName(file)
	s, hasStream := r.Streams.Stream(id)
	for ok && hasStream {
		w := s.Window(name.Rendition)
		if w == nil {
			break
		}
		if w.Has(name.Number, int(name.Part)) {
			return r.Streams.Fetch(ctx, id, name)
		}
		select {
		case <-w.Changed():
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, errors.New("the relay does not have the stream")
}

// meter counts a swarm's viewers and bytes, and enforces the upload limit regardless of how many
// viewers the node assigns.
type meter struct {
	scheduler.Host
	relay  *Relay
	served map[wire.PeerID]bool
}

func (m *meter) Send(to wire.PeerID, frame []byte) {
	if !m.relay.uploadLimiter.AllowN(time.Now(), len(frame)) {
		return // the transfer counts as late, so the scheduler offers fewer slots
	}
	if !m.served[to] {
		m.served[to] = true
		m.relay.remoteViewers.Add(1)
	}
	m.relay.remoteBytes.Add(int64(len(frame)))
	m.Host.Send(to, frame)
}

func (m *meter) Disconnect(id wire.PeerID) {
	if m.served[id] {
		delete(m.served, id)
		m.relay.remoteViewers.Add(-1)
	}
	m.Host.Disconnect(id)
}
