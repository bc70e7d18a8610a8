package peer

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/pion/webrtc/v4"

	"shoal/relay/mesh/wire"
)

const (
	// gatherTimeout bounds the wait for a STUN server that may be unreachable.
	gatherTimeout = time.Second
	// maxBacklog bounds the bytes queued for a neighbor that does not read.
	maxBacklog = 2 * wire.MaxPartSize
)

// link is the connection to one neighbor.
type link struct {
	peer      *peer
	id        wire.PeerID
	welcome   wire.Welcome
	remoteSDP chan string
	ctx       context.Context
	close     context.CancelFunc
	channel   *webrtc.DataChannel // nil until open; owned by the peer's goroutine
}

// Connect implements scheduler.Host.
func (p *peer) Connect(id wire.PeerID) {
	l := &link{peer: p, id: id, welcome: p.welcome, remoteSDP: make(chan string, 1)}
	l.ctx, l.close = context.WithCancel(p.ctx)
	p.links[id] = l
	p.workers.Go(func() {
		l.run()
		l.do(func() { p.scheduler.Closed(id) })
	})
}

// Disconnect implements scheduler.Host.
func (p *peer) Disconnect(id wire.PeerID) {
	p.links[id].close()
	delete(p.links, id)
}

// Send implements scheduler.Host. It closes the link if the neighbor does not keep up or the send
// fails. A frame for a link that is not open yet is dropped.
func (p *peer) Send(to wire.PeerID, frame []byte) {
	l := p.links[to]
	if l.channel != nil && (l.channel.BufferedAmount() > maxBacklog || l.channel.Send(frame) != nil) {
		l.close()
	}
}

// do runs a task on the peer's goroutine, unless the link has been disconnected.
func (l *link) do(task func()) {
	l.peer.do(func() {
		if l.peer.links[l.id] == l {
			task()
		}
	})
}

// run sets up the WebRTC connection and its data channel. It returns when the connection has failed
// or was closed.
func (l *link) run() {
	var config webrtc.Configuration
	// A relay with a Candidates function learns its external addresses from that function instead.
	if l.welcome.STUN != "" && l.peer.relay.Candidates == nil {
		config.ICEServers = []webrtc.ICEServer{{URLs: []string{l.welcome.STUN}}}
	}
	api := l.peer.opts.WebRTC
	if l.peer.relay.LinkAPI != nil {
		api = l.peer.relay.LinkAPI()
	}
	conn, err := api.NewPeerConnection(config)
	if err != nil {
		return
	}
	defer conn.GracefulClose()
	// Both peers create the same unordered channel with ID 0, so it needs no handshake of its own.
	channel, err := conn.CreateDataChannel("mesh", &webrtc.DataChannelInit{Negotiated: new(true), ID: new(uint16(0)), Ordered: new(false)})
	if err != nil {
		return
	}
	channel.OnOpen(func() {
		l.do(func() {
			l.channel = channel
			l.peer.scheduler.Opened(l.id)
		})
	})
	channel.OnMessage(func(m webrtc.DataChannelMessage) {
		l.do(func() { l.peer.scheduler.Receive(l.peer.now(), l.id, m.Data) })
	})
	channel.OnClose(l.close)
	conn.OnConnectionStateChange(func(state webrtc.PeerConnectionState) {
		if state == webrtc.PeerConnectionStateFailed {
			l.close()
		}
	})
	if l.negotiate(conn) == nil {
		<-l.ctx.Done()
	}
}

// negotiate exchanges the offer and the answer through the node. The peer with the higher ID sends
// the offer.
func (l *link) negotiate(conn *webrtc.PeerConnection) error {
	if l.welcome.ID > l.id {
		offer, err := conn.CreateOffer(nil)
		if err != nil {
			return err
		}
		if err := l.sendDescription(conn, offer); err != nil {
			return err
		}
		return l.awaitDescription(conn, webrtc.SDPTypeAnswer)
	}
	if err := l.awaitDescription(conn, webrtc.SDPTypeOffer); err != nil {
		return err
	}
	answer, err := conn.CreateAnswer(nil)
	if err != nil {
		return err
	}
	return l.sendDescription(conn, answer)
}

func (l *link) sendDescription(conn *webrtc.PeerConnection, local webrtc.SessionDescription) error {
	var external []netip.AddrPort
	if l.peer.relay.Candidates != nil {
		external = l.peer.relay.Candidates(l.welcome.STUN)
	}
	gathered := webrtc.GatheringCompletePromise(conn)
	if err := conn.SetLocalDescription(local); err != nil {
		return err
	}
	select {
	case <-gathered:
	case <-time.After(gatherTimeout):
	case <-l.ctx.Done():
		return l.ctx.Err()
	}
	signal := &wire.Signal{Peer: l.id, SDP: addCandidates(conn.LocalDescription().SDP, external)}
	l.do(func() { l.peer.Request(wire.Request{Signal: signal}) })
	return nil
}

// addCandidates inserts server-reflexive candidates (RFC 8839, section 5.1) before a description's
// first candidate.
func addCandidates(sdp string, addrs []netip.AddrPort) string {
	// A priority (RFC 8445, section 5.1.2.1) consists of the type preference (100 for server-reflexive),
	// a local preference (here i) shifted by 8 bits, and 256 minus the component ID (1).
	const prefix, priority = "a=candidate:", 100<<24 | 255
	for i, a := range addrs {
		line := fmt.Sprintf("%s%d 1 udp %d %s %d typ srflx raddr 0.0.0.0 rport 0\r\n", prefix, i+1, priority+i<<8, a.Addr(), a.Port())
		sdp = strings.Replace(sdp, prefix, line+prefix, 1)
	}
	return sdp
}

func (l *link) awaitDescription(conn *webrtc.PeerConnection, kind webrtc.SDPType) error {
	select {
	case sdp := <-l.remoteSDP:
		return conn.SetRemoteDescription(webrtc.SessionDescription{Type: kind, SDP: sdp})
	case <-l.ctx.Done():
		return l.ctx.Err()
	}
}
