package mesh

import (
	"encoding/binary"
	"net/netip"

	"shoal/internal/media"
	"shoal/relay/mesh/wire"
)

// push sends the parts that were just announced to the roots that have asked for them. A root is a
// peer without a parent. The parts must arrive before their announcement; otherwise the root would
// also fetch them over HTTP.
func (sw *swarm) push(parts []wire.Part) {
	for i, part := range parts {
		var message []byte
		for _, c := range sw.clients {
			// Parts take turns among the distribution trees by sequence number. A peer's request
			// (c.push) names the trees whose parts it wants, and the sequence number at which the
			// request expires.
			if !c.push.Trees[part.Seq%wire.Trees] || part.Seq >= c.push.Until {
				continue
			}
			if message == nil {
				// Encode the part once for all peers. feed.announced has the media, in the order of
				// parts.
				message = encodePart(part.Seq, sw.feed.announced[i])
			}
			c.send(message)
		}
	}
}

// encodePart returns a binary message: a zero byte, the sequence number and the part's bytes.
func encodePart(seq uint32, p *media.Part) []byte {
	message := binary.BigEndian.AppendUint32(make([]byte, 1, 5+p.Size), seq)
	for _, c := range p.Chunks {
		message = append(message, c.Data...)
	}
	return message
}

// isPart reports whether a message is from encodePart. All others are JSON.
func isPart(message []byte) bool { return message[0] == 0 }

// countSent adds the size of a sent message to the node's media traffic or to the signaling metric.
func (s *Server) countSent(to netip.Addr, message []byte) {
	if isPart(message) {
		s.opts.Source.Capacity.CountSentTo(to, len(message))
	} else {
		s.metrics.sent.Add(float64(len(message)))
	}
}
