package webrtc

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"time"

	"github.com/pion/stun/v4"

	"shoal/internal/network/nodes"
)

// A probe is a STUN binding request with two attributes from RFC 5780. It asks the node to answer
// from another port, and to a chosen port of the sender's address. The sender has never contacted
// that source, so the answer arrives only if its router admits unsolicited packets.
const (
	changePortFlag = 0x02 // in CHANGE-REQUEST
	minProbePort   = 1024

	queryAttempts = 5
	queryInterval = 400 * time.Millisecond
)

// probeTarget returns where to answer a probe. It returns false for an ordinary request, and for a
// probe that could reach a service on the node's own machine or network.
func probeTarget(packet []byte, from netip.AddrPort) (netip.AddrPort, bool) {
	request := stun.Message{Raw: packet}
	if request.Decode() != nil || !nodes.IsPublic(from.Addr()) {
		return netip.AddrPort{}, false
	}
	change, _ := request.Get(stun.AttrChangeRequest)
	port, _ := request.Get(stun.AttrResponsePort)
	if len(change) != 4 || change[3] != changePortFlag || len(port) < 2 {
		return netip.AddrPort{}, false
	}
	to := netip.AddrPortFrom(from.Addr().Unmap(), binary.BigEndian.Uint16(port))
	return to, to.Port() >= minProbePort
}

// answerProbe sends a response from a new socket. The client retries after a failure.
func answerProbe(response []byte, to netip.AddrPort) {
	if conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to)); err == nil {
		_, _ = conn.Write(response)
		_ = conn.Close()
	}
}

// binding is a STUN server's response.
type binding struct{ server, mapped netip.AddrPort }

// Lookup asks STUN servers for the port's external address. It returns the first answer and the
// server that sent it, or false after two seconds.
func (p *Port) Lookup(ctx context.Context, servers []netip.AddrPort) (external, server netip.AddrPort, ok bool) {
	b, ok := p.query(ctx, servers, nil) // one request, without attributes
	return b.mapped, b.server, ok
}

// Probe reports whether an unsolicited packet from a node arrives through any of the given ports of
// this machine's external address.
func (p *Port) Probe(ctx context.Context, server netip.AddrPort, ports []uint16) bool {
	var requests [][]stun.Setter
	for _, port := range ports {
		if port >= minProbePort {
			requests = append(requests, []stun.Setter{
				stun.RawAttribute{Type: stun.AttrChangeRequest, Value: []byte{0, 0, 0, changePortFlag}},
				stun.RawAttribute{Type: stun.AttrResponsePort, Value: []byte{byte(port >> 8), byte(port), 0, 0}},
			})
		}
	}
	b, ok := p.query(ctx, []netip.AddrPort{server}, requests...)
	// An answer from the port that was asked proves nothing, because the request itself opened the
	// router for it.
	return ok && b.server != server
}

// query sends each server a binding request for each list of attributes, until one is answered.
func (p *Port) query(ctx context.Context, servers []netip.AddrPort, requests ...[]stun.Setter) (binding, bool) {
	id, answers := stun.NewTransactionID(), make(chan binding, 1)
	p.conn.pending.Store(id, answers)
	defer p.conn.pending.Delete(id)
	for attempt := 0; attempt < queryAttempts && len(servers) > 0 && ctx.Err() == nil; attempt++ {
		for _, attributes := range requests {
			request := stun.MustBuild(append([]stun.Setter{stun.NewTransactionIDSetter(id), stun.BindingRequest}, attributes...)...)
			for _, server := range servers {
				// The kernel chooses the source, because this machine's address may have changed.
				_, _ = p.conn.UDPConn.WriteToUDPAddrPort(request.Raw, server)
			}
		}
		select {
		case b := <-answers:
			return b, true
		case <-time.After(queryInterval):
		case <-ctx.Done():
		}
	}
	return binding{}, false
}

// takeResponse passes a STUN message to the query that waits for it, if there is one.
func (c *portConn) takeResponse(packet []byte, from netip.AddrPort) bool {
	response := stun.Message{Raw: packet}
	if response.Decode() != nil || response.Type != stun.BindingSuccess {
		return false
	}
	var mapped stun.XORMappedAddress
	answers, ok := c.pending.Load(response.TransactionID)
	if !ok || mapped.GetFrom(&response) != nil {
		return false
	}
	addr, _ := netip.AddrFromSlice(mapped.IP)
	answer := binding{
		server: netip.AddrPortFrom(from.Addr().Unmap(), from.Port()),
		mapped: netip.AddrPortFrom(addr.Unmap(), uint16(mapped.Port)),
	}
	select {
	case answers.(chan binding) <- answer:
	default:
	}
	return true
}
