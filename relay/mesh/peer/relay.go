package peer

import (
	"context"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"
	"github.com/pion/webrtc/v4"

	"shoal/internal/network/rpc"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
)

// RelayOptions configures a relay's peer.
type RelayOptions struct {
	// Fetch returns a part from the relay's copy of the stream.
	Fetch func(context.Context, wire.Part) ([]byte, error)
	// Slots returns how many slots the relay may offer, if the node allows it. A slot serves one
	// downstream peer in one distribution tree. The scheduler calls the function on every tick.
	Slots func() int
	// Admit, if set, further limits the slots in each report, given the number in use.
	Admit func(used int) int
	// LinkAPI, if set, is called for each link to another peer. Its result is used instead of the
	// WebRTC field.
	LinkAPI func() *webrtc.API
	// Candidates, if set, returns the external addresses of the relay's port, given the URI of the
	// node's STUN server. A link then opens no socket of its own to ask that server.
	Candidates func(stunURI string) []netip.AddrPort
	// WebRTC and Intercept have the same meaning as in Options.
	WebRTC    *webrtc.API
	Intercept func(scheduler.Host) scheduler.Host
}

// RelaySettings returns the settings for a relay's peer connections.
func RelaySettings() (s webrtc.SettingEngine) {
	// pion's messages contain viewers' addresses, which must not be logged.
	s.LoggerFactory = &logging.DefaultLoggerFactory{Writer: io.Discard, DefaultLogLevel: logging.LogLevelDisabled}
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4, webrtc.NetworkTypeUDP6})
	s.SetDTLSRetransmissionInterval(200 * time.Millisecond)
	// By default, a lost packet can delay a part by a second, and 1% loss shrinks the congestion
	// window below the size that a stream needs. These settings weaken SCTP's congestion control; a
	// relay responds to congestion instead by offering fewer slots.
	s.SetSCTPRTOMin(300 * time.Millisecond)
	s.SetSCTPMinCwnd(20 << 10)
	return s
}

// RunRelay is like Run, but joins as a relay. The node serves the other end of conn with
// mesh.Server.ServeRelay. RunRelay closes conn.
func RunRelay(ctx context.Context, conn net.Conn, o RelayOptions) error {
	n := relayNode{conn, rpc.Service{MaxSize: maxUpdate}.Attach(ctx, conn), o.Fetch}
	discard := func(wire.Part, []byte, wire.PeerID) {}
	return run(ctx, n, Options{Upload: true, OnPart: discard, WebRTC: o.WebRTC, Intercept: o.Intercept}, o)
}

// relayNode is a relay's connection to the node.
type relayNode struct {
	conn       net.Conn
	messages   *rpc.Conn
	fetchLocal func(context.Context, wire.Part) ([]byte, error)
}

func (n relayNode) receive() (m message, err error) {
	err = n.messages.Receive(&m.Update)
	return m, err
}

func (n relayNode) close() { n.messages.Close() }

func (n relayNode) send(r wire.Request) error {
	_ = n.conn.SetWriteDeadline(time.Now().Add(nodeTimeout))
	return n.messages.Send(r)
}

func (n relayNode) fetch(ctx context.Context, part wire.Part) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	return n.fetchLocal(ctx, part)
}
