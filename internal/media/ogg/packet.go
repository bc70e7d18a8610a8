package ogg

import (
	"encoding/binary"
	"strings"
)

// maxPacketSize is the size in bytes at which packets are truncated. Only comment headers with
// cover art reach it.
const maxPacketSize = 1 << 20

// Assembler joins the pages of one logical stream into packets. The zero value is ready for use.
type Assembler struct {
	next    uint32 // sequence number of the expected page
	partial []byte
}

// Packets returns the packets that end on p. It drops packets that are incomplete because of a
// missing page.
func (a *Assembler) Packets(p Page) (packets [][]byte) {
	continued := p.Flags()&Continued != 0
	if !continued || p.Sequence() != a.next {
		a.partial = nil
	}
	a.next = p.Sequence() + 1
	// The page's first packet is orphaned if it began on a page that is missing.
	orphaned := continued && a.partial == nil
	body := p.Body()
	for _, n := range p.lacing() {
		if !orphaned && len(a.partial) < maxPacketSize {
			a.partial = append(a.partial, body[:n]...)
		}
		body = body[n:]
		if n < 255 { // a segment shorter than 255 bytes ends its packet
			if len(a.partial) > 0 {
				packets = append(packets, a.partial)
			}
			a.partial, orphaned = nil, false
		}
	}
	return packets
}

// Comment returns the first value of a field in a Vorbis or Opus comment header, or "". The header
// is given without its signature (RFC 7845, section 5.2), and may be truncated.
func Comment(header []byte, field string) string {
	// next consumes a string with a 32-bit length prefix.
	next := func() (string, bool) {
		if len(header) < 4 || int64(binary.LittleEndian.Uint32(header)) > int64(len(header)-4) {
			return "", false
		}
		end := 4 + int(binary.LittleEndian.Uint32(header))
		s := string(header[4:end])
		header = header[end:]
		return s, true
	}
	if _, ok := next(); !ok || len(header) < 4 { // skip the vendor string
		return ""
	}
	count := binary.LittleEndian.Uint32(header)
	header = header[4:]
	for range count {
		comment, ok := next()
		if !ok {
			break
		}
		if name, value, _ := strings.Cut(comment, "="); strings.EqualFold(name, field) {
			return value
		}
	}
	return ""
}
