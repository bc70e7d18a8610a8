package testnet

import (
	"encoding/binary"
	"testing"
	"time"
)

// datagram makes a packet of UDP or TCP with the right checksums.
func datagram(protocol byte, from, to [4]byte, fromPort, toPort uint16, content string) []byte {
	head := 8
	if protocol == tcp {
		head = 20
	}
	p := make([]byte, 20+head, 20+head+len(content))
	p = append(p, content...)
	p[0], p[8], p[9] = 0x45, 64, protocol
	binary.BigEndian.PutUint16(p[2:], uint16(len(p)))
	copy(p[12:], from[:])
	copy(p[16:], to[:])
	binary.BigEndian.PutUint16(p[20:], fromPort)
	binary.BigEndian.PutUint16(p[22:], toPort)
	if protocol == udp {
		binary.BigEndian.PutUint16(p[24:], uint16(len(p)-20))
		binary.BigEndian.PutUint16(p[26:], ^total(p))
	} else {
		p[32] = 5 << 4
		binary.BigEndian.PutUint16(p[36:], ^total(p))
	}
	binary.BigEndian.PutUint16(p[10:], ^words(0, p[:20]))
	return p
}

// words adds up as RFC 1071 has it.
func words(s uint32, p []byte) uint16 {
	for i := 0; i+1 < len(p); i += 2 {
		s += uint32(p[i])<<8 | uint32(p[i+1])
	}
	if len(p)%2 == 1 {
		s += uint32(p[len(p)-1]) << 8
	}
	for s>>16 != 0 {
		s = s&0xffff + s>>16
	}
	return uint16(s)
}

// total is the sum over the transport's header, content and pseudo header: 0xffff if the checksum is right.
func total(p []byte) uint16 {
	return words(uint32(words(uint32(p[9])+uint32(len(p)-20), p[12:20])), p[20:])
}

var (
	insider  = [4]byte{192, 168, 1, 2}
	router   = [4]byte{10, 99, 0, 1}
	known    = [4]byte{10, 99, 0, 2}
	stranger = [4]byte{10, 99, 0, 3}
)

func TestNATTranslates(t *testing.T) {
	for name, protocol := range map[string]byte{"TCP": tcp, "UDP": udp} {
		t.Run(name, func(t *testing.T) {
			n := newNAT(insider, router)
			now := begun
			outward := func(port uint16, content string) uint16 {
				t.Helper()
				p := datagram(protocol, insider, known, port, 443, content)
				if !n.translateOut(p, now) {
					t.Fatal("it does not go out")
				}
				if [4]byte(p[12:16]) != router || [4]byte(p[16:20]) != known || words(0, p[:20]) != 0xffff || total(p) != 0xffff {
					t.Fatalf("% x", p)
				}
				return binary.BigEndian.Uint16(p[20:])
			}
			inward := func(from [4]byte, fromPort, port uint16) bool {
				t.Helper()
				p := datagram(protocol, from, router, fromPort, port, "answer")
				if !n.translateIn(p, now) {
					return false
				}
				if [4]byte(p[16:20]) != insider || words(0, p[:20]) != 0xffff || total(p) != 0xffff {
					t.Fatalf("% x", p)
				}
				return binary.BigEndian.Uint16(p[22:]) == 5000
			}
			at := outward(5000, "one")
			if outward(5000, "another, odd") != at {
				t.Error("the same port inside has two outside")
			}
			if outward(5001, "") == at {
				t.Error("two ports inside have one outside")
			}
			if !inward(known, 443, at) {
				t.Error("the answer does not come in")
			}
			for what, in := range map[string]bool{
				"a stranger": inward(stranger, 443, at), "another port of who is known": inward(known, 444, at), "a port that nobody has": inward(known, 443, at+10),
			} {
				if in {
					t.Errorf("%s comes in", what)
				}
			}
			now = now.Add(natIdleTimeout + time.Second)
			if inward(known, 443, at) {
				t.Error("a mapping has no end")
			}
			if next := outward(5000, ""); next == at || !inward(known, 443, next) {
				t.Error("it does not begin anew")
			}
			n.clearMappings()
			if inward(known, 443, at+2) || outward(5000, "") <= at+2 {
				t.Error("it remembers what it was to forget")
			}
		})
	}
}

// TestNATWithoutChecksum keeps a UDP datagram that has none without.
func TestNATWithoutChecksum(t *testing.T) {
	p := datagram(udp, insider, known, 5000, 443, "x")
	p[26], p[27] = 0, 0
	if n := newNAT(insider, router); !n.translateOut(p, begun) || p[26] != 0 || p[27] != 0 {
		t.Errorf("% x", p)
	}
}

func FuzzNAT(f *testing.F) {
	f.Add(datagram(udp, insider, known, 5000, 443, "x"))
	f.Add(datagram(tcp, insider, known, 5000, 443, "x"))
	f.Fuzz(func(t *testing.T, p []byte) {
		if len(p) < 20 {
			return // the switch takes none
		}
		n := newNAT(insider, router)
		length := len(p)
		n.translateOut(p, begun)
		n.translateIn(p, begun)
		if len(p) != length {
			t.Error("the length has changed")
		}
	})
}
