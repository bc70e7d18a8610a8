// Package webrtc runs all of a node's WebRTC connections on one UDP port and one TCP port, and
// answers STUN binding requests on the UDP port.
//
// The node is an ICE-lite agent (RFC 8445, section 2.5). It only answers connectivity checks, so an
// offer cannot make it send packets to a third party, and it needs no mDNS. A relay must send
// checks of its own, so it uses the type Port instead of an Endpoint.
package webrtc

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/sdp/v3"
	pion "github.com/pion/webrtc/v4"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/listen"
	"shoal/internal/sys/late"
)

const (
	// socketBuffer is the UDP buffer size, large enough to queue a keyframe for many viewers. The
	// kernel may grant less.
	socketBuffer = 4 << 20
	// tcpWriteBuffer bounds the bytes queued for an ICE-TCP client. Further packets are dropped.
	tcpWriteBuffer = 1 << 20
	// tcpBindTimeout is how long a TCP client has to identify its session. Close waits for it.
	tcpBindTimeout = 3 * time.Second
	// Clients refresh consent about every 5 s (RFC 7675). A silent connection counts as
	// disconnected after the first timeout, and fails once the second timeout has also passed.
	disconnectedTimeout, failedTimeout = 8 * time.Second, 7 * time.Second
	keepAliveInterval                  = 2 * time.Second
	// dtlsRetransmitInterval lets a handshake survive a lost packet before the player gives up.
	dtlsRetransmitInterval = 200 * time.Millisecond
)

// Endpoint multiplexes WebRTC connections. It is off until Listen gives it its sockets, which may
// happen at any time while the node runs. It is safe for concurrent use.
type Endpoint struct {
	cfg     Config
	metrics prometheus.Registerer
	sockets late.Ref[*sockets]

	currentRouter atomic.Pointer[Router]
	outsiders     sync.Map // the keys are the *pion.PeerConnection of clients on the Internet
}

// sockets holds the parts of an Endpoint that is on.
type sockets struct {
	port     uint16
	udp      ice.UDPMux
	tcp      ice.TCPMux
	listener *tcpListener
	settings pion.SettingEngine
}

// NewEndpoint returns an Endpoint that is off.
func NewEndpoint(cfg Config, reg prometheus.Registerer) *Endpoint {
	return &Endpoint{cfg: cfg, metrics: reg}
}

// Listen turns the endpoint on. It serves on the two sockets until Close is called. The sockets must
// have the same address. Listen may be called only once.
func (e *Endpoint) Listen(udp *net.UDPConn, tcp net.Listener) {
	local, listener := udp.LocalAddr().(*net.UDPAddr), newTCPListener(tcp)
	udpMux := newUDPMux(udp, newSTUNConn(listen.NewReplyConn(udp), e.router, e.metrics))
	tcpMux := ice.NewTCPMuxDefault(ice.TCPMuxParams{
		Listener: listener, Logger: noLogs.NewLogger("tcp"), ReadBufferSize: 8, WriteBufferSize: tcpWriteBuffer,
		FirstStunBindTimeout: tcpBindTimeout, AliveDurationForConnFromStun: tcpBindTimeout,
	})
	s := pion.SettingEngine{LoggerFactory: noLogs}
	useCheapSRTP(&s)
	s.SetLite(true)
	s.SetICEUDPMux(udpMux)
	s.SetICETCPMux(tcpMux)
	s.DisableActiveTCP(true)
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.SetNetworkTypes([]pion.NetworkType{pion.NetworkTypeUDP4, pion.NetworkTypeUDP6, pion.NetworkTypeTCP4, pion.NetworkTypeTCP6})
	s.SetIncludeLoopbackCandidate(true)
	s.SetIPFilter(func(ip net.IP) bool { return local.IP.IsUnspecified() || local.IP.Equal(ip) })
	s.SetICETimeouts(disconnectedTimeout, failedTimeout, keepAliveInterval)
	s.SetDTLSRetransmissionInterval(dtlsRetransmitInterval)
	e.sockets.Bind(&sockets{port: uint16(local.Port), udp: udpMux, tcp: tcpMux, listener: listener, settings: s})
}

// IsOn reports whether Listen has been called. The receiver may be nil.
func (e *Endpoint) IsOn() bool { return e != nil && e.sockets.Get() != nil }

// Port returns the number of the UDP and TCP ports, or 0 while the endpoint is off.
func (e *Endpoint) Port() uint16 {
	if !e.IsOn() {
		return 0
	}
	return e.sockets.Get().port
}

// WhileOn returns a handler that answers 404 while the endpoint is off, and otherwise calls next.
func (e *Endpoint) WhileOn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !e.IsOn() {
			http.Error(w, "WebRTC is off on this server.", http.StatusNotFound)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// API returns a factory for connections on this endpoint, which must be on. They have no
// interceptors, and must be negotiated with Answer.
func (e *Endpoint) API(codecs *pion.MediaEngine) *pion.API {
	return pion.NewAPI(
		pion.WithSettingEngine(e.sockets.Get().settings),
		pion.WithMediaEngine(codecs),
		pion.WithInterceptorRegistry(&interceptor.Registry{}),
	)
}

// ReceiverAPI is like API, for connections that receive media.
func (e *Endpoint) ReceiverAPI(codecs *pion.MediaEngine, interceptors *interceptor.Registry) *pion.API {
	settings := e.sockets.Get().settings
	// The default of 64 packets would discard most retransmissions as replays.
	settings.SetSRTPReplayProtectionWindow(1024)
	return pion.NewAPI(pion.WithSettingEngine(settings), pion.WithMediaEngine(codecs), pion.WithInterceptorRegistry(interceptors))
}

// Advertised returns the configured public addresses as host:port.
func (e *Endpoint) Advertised() (all []string) {
	for _, a := range e.cfg.Advertise {
		host, port, _ := splitAddress(a, e.Port())
		all = append(all, net.JoinHostPort(host, strconv.Itoa(int(port))))
	}
	return all
}

// Answer applies the offer that r has brought, and returns an answer with the candidates that suit
// its sender, or ErrUnreachable. It removes the offer's own candidates: the client's address is
// learned from its connectivity checks. The caller must not set OnICEConnectionStateChange.
func (e *Endpoint) Answer(r *http.Request, pc *pion.PeerConnection, offer *sdp.SessionDescription) ([]byte, error) {
	for _, m := range offer.MediaDescriptions {
		m.Attributes = slices.DeleteFunc(m.Attributes, sdp.Attribute.IsICECandidate)
	}
	text, err := offer.Marshal()
	if err == nil {
		err = pc.SetRemoteDescription(pion.SessionDescription{Type: pion.SDPTypeOffer, SDP: string(text)})
	}
	if err != nil {
		return nil, fmt.Errorf("apply offer: %w", err)
	}
	gathered := pion.GatheringCompletePromise(pc)
	local, err := pc.CreateAnswer(nil)
	if err == nil {
		err = pc.SetLocalDescription(local)
	}
	if err != nil {
		return nil, fmt.Errorf("create answer: %w", err)
	}
	select {
	case <-gathered:
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	var answer sdp.SessionDescription
	if err := answer.UnmarshalString(pc.LocalDescription().SDP); err != nil {
		return nil, fmt.Errorf("parse answer: %w", err)
	}
	isOutsider := e.isOutsider(r)
	if err := e.setCandidates(&answer, r, isOutsider); err != nil {
		return nil, err
	}
	if isOutsider {
		e.trackOutsider(pc)
	}
	return answer.Marshal()
}

// Close closes both sockets, if the endpoint is on.
func (e *Endpoint) Close() error {
	s := e.sockets.Get()
	if s == nil {
		return nil
	}
	return errors.Join(s.udp.Close(), s.tcp.Close())
}
