package webrtc

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"

	pion "github.com/pion/webrtc/v4"

	"shoal/internal/network/nodes"
)

// Router is a home router that may forward the Internet to an Endpoint. Its methods must not block.
type Router interface {
	// Forwarding returns an invalid address while the router is not meant to forward anything.
	Forwarding() Forwarding
	// HidesClient reports whether a source address is the router's, in place of a client's own.
	HidesClient(source netip.Addr) bool
	// NoteSTUN is called for each STUN message that arrives on the UDP port.
	NoteSTUN(source netip.Addr)
	// NoteConnection is called when a client has connected by a public address.
	NoteConnection()
}

// Forwarding describes the outer side of a Router. Its TCP port 443 leads to the HTTPS listener.
type Forwarding struct {
	// UDP is the public address, with the port that may lead to the endpoint.
	UDP netip.AddrPort
	// UDPWorks means that the port is known to be forwarded.
	UDPWorks bool
}

type noRouter struct{}

func (noRouter) Forwarding() Forwarding      { return Forwarding{} }
func (noRouter) HidesClient(netip.Addr) bool { return false }
func (noRouter) NoteSTUN(netip.Addr)         {}
func (noRouter) NoteConnection()             {}

// UseRouter makes the endpoint offer a router's public address.
func (e *Endpoint) UseRouter(r Router) { e.currentRouter.Store(&r) }

func (e *Endpoint) router() Router {
	if r := e.currentRouter.Load(); r != nil {
		return *r
	}
	return noRouter{}
}

// sourceOf returns the zero Addr for a request that was not received from the network.
func sourceOf(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	return remote.Addr().Unmap().WithZone("")
}

// isOutsider reports whether the sender of r may be on the Internet.
func (e *Endpoint) isOutsider(r *http.Request) bool {
	source := sourceOf(r)
	if nodes.IsPublic(source) {
		// An address on the venue's own network (the "hall") can be public, as with IPv6.
		return !nodes.InHall(source)
	}
	// A private address may be that of a router that forwards for a client on the Internet.
	return e.router().HidesClient(source)
}

// STUNURI returns the URI at which the sender of r can learn its address from this node's STUN
// server. A configured public address is preferred. Without one, a local client, or any client if
// no router forwards to this node, uses the host of its request. Other clients use the router's
// public address.
//
// It returns "" if e is off, if the router's UDP port is not known to work, or if the router hides
// the client's address, so that the STUN server would report a wrong one.
func (e *Endpoint) STUNURI(r *http.Request) string {
	if !e.IsOn() {
		return ""
	}
	if public := e.Advertised(); len(public) > 0 {
		return "stun:" + public[0]
	}
	forwarding := e.router().Forwarding()
	if !forwarding.UDP.IsValid() || !e.isOutsider(r) {
		return "stun:" + net.JoinHostPort((&url.URL{Host: r.Host}).Hostname(), strconv.Itoa(int(e.Port())))
	}
	if !forwarding.UDPWorks || e.router().HidesClient(sourceOf(r)) {
		return ""
	}
	return "stun:" + forwarding.UDP.String()
}

// trackOutsider keeps a connection for CloseOutsiders until it ends.
func (e *Endpoint) trackOutsider(pc *pion.PeerConnection) {
	e.outsiders.Store(pc, nil)
	pc.OnICEConnectionStateChange(func(state pion.ICEConnectionState) {
		switch state {
		case pion.ICEConnectionStateConnected:
			e.router().NoteConnection()
		case pion.ICEConnectionStateClosed:
			e.outsiders.Delete(pc)
		}
	})
}

// CloseOutsiders ends the connections of the clients on the Internet. A router keeps passing their
// packets after it has released the port.
func (e *Endpoint) CloseOutsiders() {
	for pc := range e.outsiders.Range {
		_ = pc.(*pion.PeerConnection).Close()
	}
}
