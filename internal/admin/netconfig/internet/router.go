package internet

import (
	"context"
	"net/http"
	"net/netip"

	"shoal/internal/api"
	"shoal/internal/network/nodes"
	"shoal/internal/network/portmap"
	"shoal/internal/network/webrtc"
)

// A node is "open" when an administrator has made it reachable from the Internet through its
// router. The "line" is the Internet connection, and the "hall" is the venue's local network. The
// router forwards a port either because Shoal requested a "mapping", or because its owner entered a
// manual "rule".

// IsOpen reports whether the node is open to the Internet through its router.
func (s *Service) IsOpen() bool { return s.access() == accessOpen }

// PublicAddress returns the address in the name's record, or the zero Addr unless the node is open.
// It is the one that clients on the Internet have reached.
func (s *Service) PublicAddress() netip.Addr {
	if !s.IsOpen() {
		return netip.Addr{}
	}
	return s.settings.Load().PublicRecord.Address
}

// IsForwarded reports whether an HTTPS request has passed through the router of an open node. That
// includes a client in the hall that uses the public name and is looped back by the router. Under
// that name, such a client can reach only the forwarded ports. IsOutside excludes that client.
func (s *Service) IsForwarded(r *http.Request) bool {
	return r.TLS != nil && s.IsOpen() && s.localNetwork().isOutside(api.RemoteAddr(r))
}

// IsOutside reports whether a request has come from the Internet through the opened line.
func (s *Service) IsOutside(r *http.Request) bool { return s.IsOutsideAddr(api.RemoteAddr(r)) }

// IsOutsideAddr is like IsOutside for a client's address. A client with the line's own public
// address is in the hall, and has been looped back by the router. One with the router's local
// address counts as outside, because some routers put their own address on forwarded traffic.
func (s *Service) IsOutsideAddr(client netip.Addr) bool {
	client = client.Unmap()
	if !s.IsOpen() || !client.IsValid() || client == s.PublicAddress() {
		return false
	}
	return s.localNetwork().isOutside(client)
}

// CrossesLine reports whether traffic to a client crosses the Internet line, opened or not.
func (s *Service) CrossesLine(client netip.Addr) bool {
	if s.IsOpen() {
		return s.IsOutsideAddr(client)
	}
	return nodes.IsPublic(client) && !nodes.InHall(client)
}

// STUNState reports whether the Internet reaches the UDP port of WebRTC, which also answers STUN.
type STUNState struct {
	// Forwarded means that the router has granted the port, or that its owner's rule has worked.
	Forwarded bool
	// Confirmed means that a packet from the Internet has arrived at the current public address.
	Confirmed bool
}

// STUN returns the zero value unless the node is open and has WebRTC.
func (s *Service) STUN() STUNState {
	if !s.IsOpen() || !s.node.WebRTC.IsOn() {
		return STUNState{}
	}
	current := s.settings.Load()
	return STUNState{Forwarded: s.isUDPMapped() || current.HasUDPRule, Confirmed: !current.STUNReached.IsZero()}
}

// isUDPMapped reports whether the router has granted the UDP port, and is not behind another one.
func (s *Service) isUDPMapped() bool {
	mapping, line := s.udpMapping.Load(), s.line.Load()
	isBehindNAT := line != nil && (line.Kind == lineNested || line.Kind == lineCarrier)
	return mapping != nil && mapping.Err == nil && !isBehindNAT
}

// externalUDPPort returns the port that the router has granted, or else the one for a manual rule.
func (s *Service) externalUDPPort() uint16 {
	if mapping := s.udpMapping.Load(); mapping != nil && mapping.Err == nil {
		return mapping.External.Port()
	}
	return s.node.WebRTC.Port()
}

// runUDPPort keeps the port of WebRTC forwarded, if the owner has agreed.
func (s *Service) runUDPPort(ctx context.Context) {
	if !s.IsOpen() || !s.node.WebRTC.IsOn() || !s.settings.Load().WebRTC {
		return
	}
	portmap.Run(ctx, "Shoal WebRTC", s.node.WebRTC.Port(), func(m portmap.Mapping) { s.udpMapping.Store(&m) })
	s.udpMapping.Store(nil)
}

// recordSTUN stores that a packet from the Internet has reached the UDP port. If Shoal has not
// mapped the port, the router must have a manual rule for it. While the request for a mapping is
// unanswered, the two cannot be told apart, so nothing is stored.
func (s *Service) recordSTUN(next *settings) {
	awaitsMapping := next.WebRTC && s.udpMapping.Load() == nil
	if awaitsMapping {
		return
	}
	setOnce(&next.STUNReached)
	next.HasUDPRule = !s.isUDPMapped()
}

// router implements webrtc.Router.
type router struct{ *Service }

func (r router) Forwarding() webrtc.Forwarding {
	return webrtc.Forwarding{
		UDP:      netip.AddrPortFrom(r.PublicAddress(), r.externalUDPPort()),
		UDPWorks: r.STUN().Forwarded,
	}
}

func (r router) HidesClient(source netip.Addr) bool {
	return r.IsOpen() && r.localNetwork().isRouter(source)
}

// NoteSTUN signals that a packet from the Internet has reached the UDP port, unless the port is
// already known to be both forwarded and reached. The WebRTC endpoint never sends first, so such a
// packet proves that the port is forwarded. IPv6 is ignored, because it bypasses the forwarding.
func (r router) NoteSTUN(source netip.Addr) {
	state := r.STUN()
	isNew := !state.Confirmed || !state.Forwarded
	if isNew && source.Is4() && r.IsOutsideAddr(source) && isPublic(source) {
		r.sawSTUN.send()
	}
}

// NoteConnection signals the first WebRTC connection through the router, so that its time is
// stored.
func (r router) NoteConnection() {
	if r.IsOpen() && r.settings.Load().WebRTCReached.IsZero() {
		r.sawConnection.send()
	}
}
