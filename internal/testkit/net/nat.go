package testnet

import (
	"encoding/binary"
	"time"
)

// The code reads these bytes of an IPv4 header (RFC 791): 0 has the header's length in 32-bit
// words, 6-7 the fragment offset, 9 the protocol, 10-11 the checksum, 12-15 the source address and
// 16-19 the destination address. TCP and UDP headers start with the source port and the destination
// port.

// IP protocol numbers.
const (
	tcp = 6
	udp = 17
)

// natIdleTimeout is how long a mapping lasts without outbound packets. Home routers allow UDP 30 s
// to 5 minutes, and RFC 4787, section 4.3, requires at least 2.
const natIdleTimeout = 2 * time.Minute

// nat translates one host's addresses like a home router, with endpoint-independent mapping and
// address and port-dependent filtering (RFC 4787, sections 4.1 and 5). A symmetric NAT also uses
// another mapping for each remote address and port.
type nat struct {
	inside, outside [4]byte
	symmetric       bool

	byInside  map[flow]*mapping
	byOutside map[port]*mapping
	lastPort  uint16 // last port assigned
}

// port is a protocol and port number.
type port struct {
	protocol byte
	number   uint16
}

// peer is a remote address and port.
type peer [6]byte

// flow identifies a mapping from the inside. Only a symmetric NAT sets the peer.
type flow struct {
	port
	to peer
}

type mapping struct {
	inside, outside uint16
	lastUsed        time.Time
	contacted       map[peer]bool
}

func newNAT(inside, outside [4]byte) *nat {
	return &nat{inside: inside, outside: outside, byInside: map[flow]*mapping{}, byOutside: map[port]*mapping{}, lastPort: 40000}
}

// clearMappings drops all mappings, like a router that restarts.
func (n *nat) clearMappings() {
	clear(n.byInside)
	clear(n.byOutside)
}

// portsOffset returns the offset of a packet's two ports, or false if it cannot be translated.
func portsOffset(p []byte) (offset int, ok bool) {
	offset = int(p[0]&0xf) * 4
	fragment := binary.BigEndian.Uint16(p[6:]) & 0x1fff // only the first fragment has ports
	if offset < 20 || fragment != 0 {
		return 0, false
	}
	switch p[9] {
	case tcp:
		return offset, len(p) >= offset+20 // a whole TCP header
	case udp:
		return offset, len(p) >= offset+8 // a whole UDP header
	}
	return 0, false
}

// translateOut translates an outbound packet and reports whether the packet could be translated.
func (n *nat) translateOut(p []byte, now time.Time) bool {
	offset, ok := portsOffset(p)
	if !ok || [4]byte(p[12:16]) != n.inside {
		return false
	}
	var to peer
	copy(to[:4], p[16:20])
	copy(to[4:], p[offset+2:offset+4])
	from := flow{port: port{p[9], binary.BigEndian.Uint16(p[offset:])}}
	if n.symmetric {
		from.to = to
	}
	m := n.byInside[from]
	if m == nil || now.Sub(m.lastUsed) > natIdleTimeout {
		if m != nil {
			delete(n.byOutside, port{p[9], m.outside})
		}
		// External ports count up from 40000, and start there again after 65535.
		n.lastPort = max(n.lastPort+1, 40000)
		m = &mapping{inside: from.number, outside: n.lastPort, contacted: map[peer]bool{}}
		n.byInside[from], n.byOutside[port{p[9], m.outside}] = m, m
	}
	m.lastUsed = now
	m.contacted[to] = true
	rewrite(p, offset, 12, offset, n.outside, m.outside) // the source address and port
	return true
}

// translateIn translates an inbound packet. It returns false if no mapping allows it.
func (n *nat) translateIn(p []byte, now time.Time) bool {
	offset, ok := portsOffset(p)
	if !ok {
		return false
	}
	m := n.byOutside[port{p[9], binary.BigEndian.Uint16(p[offset+2:])}]
	var from peer
	copy(from[:4], p[12:16])
	copy(from[4:], p[offset:offset+2])
	if m == nil || now.Sub(m.lastUsed) > natIdleTimeout || !m.contacted[from] {
		return false
	}
	rewrite(p, offset, 16, offset+2, n.inside, m.inside) // the destination address and port
	return true
}

// rewrite replaces an address and a port in packet p, and corrects the checksums. The integer
// arguments are the offsets of the transport header, the address and the port.
func rewrite(p []byte, headerOffset, addrOffset, portOffset int, to [4]byte, number uint16) {
	// The checksum is at byte 6 of a UDP header, and at byte 16 of a TCP header.
	checksumOffset := headerOffset + 6
	if p[9] == tcp {
		checksumOffset = headerOffset + 16
	}
	// A zero UDP checksum means none (RFC 768).
	noChecksum := p[9] == udp && p[checksumOffset] == 0 && p[checksumOffset+1] == 0
	change := func(at int, replacement []byte) {
		for i := 0; i < len(replacement); i += 2 {
			old := p[at+i : at+i+2]
			if at < headerOffset { // the IP header's checksum covers the address, but not the port
				adjustChecksum(p[10:12], old, replacement[i:i+2])
			}
			if !noChecksum {
				adjustChecksum(p[checksumOffset:checksumOffset+2], old, replacement[i:i+2])
			}
			copy(old, replacement[i:i+2])
		}
	}
	change(addrOffset, to[:])
	change(portOffset, binary.BigEndian.AppendUint16(nil, number))
	// A UDP checksum that works out to zero is sent as all ones.
	if p[9] == udp && !noChecksum && p[checksumOffset] == 0 && p[checksumOffset+1] == 0 {
		p[checksumOffset], p[checksumOffset+1] = 0xff, 0xff
	}
}

// adjustChecksum corrects a checksum for a word that changes (RFC 1624, 3).
func adjustChecksum(sum, old, replacement []byte) {
	s := uint32(^binary.BigEndian.Uint16(sum)) + uint32(^binary.BigEndian.Uint16(old)) + uint32(binary.BigEndian.Uint16(replacement))
	for s>>16 != 0 {
		s = s&0xffff + s>>16
	}
	binary.BigEndian.PutUint16(sum, ^uint16(s))
}
