package nodes

import (
	"encoding/binary"
	"slices"
)

// Traffic is what a node measures on the links that carry its streams, in bit/s over the last few
// seconds. Links without a stream or a viewer are left out, so an idle node's status does not change.
type Traffic struct {
	Ingest int64 // media from its sources
	Sent   int64 // to viewers and restream targets, including pages
	Feeds  []Feed
}

// Feed is the link from a node that relays streams to this one.
type Feed struct {
	From    string // the node's UUID
	BitRate int64  // includes Raft and replicas of recordings
}

// Local returns this node's latest status, which the caller must not change.
func (b *Board) Local() *SoftState { return b.local.Load() }

// sampleTraffic measures the links that the streams and viewers in s use.
func (b *Board) sampleTraffic(s *SoftState) *Traffic {
	if b.o.Traffic == nil {
		return nil
	}
	ingest, sentBytes := b.o.Traffic()
	// The rate type measures links between nodes, so pass the bytes sent to viewers as a Link.
	b.sent.sample(&Link{SentBytes: sentBytes}, b.now())
	t := &Traffic{Ingest: ingest}
	if s.Viewers > 0 {
		t.Sent = int64(8 * b.sent.sentPerSecond)
	}
	// Collect the nodes that relay the streams in this node's memory.
	var upstream []string
	for _, h := range s.Held {
		if h.From != "" {
			upstream = append(upstream, h.From)
		}
	}
	slices.Sort(upstream)
	for _, node := range slices.Compact(upstream) {
		_, received := b.rates.get(node)
		t.Feeds = append(t.Feeds, Feed{From: node, BitRate: int64(8 * received)})
	}
	return t
}

// traffic writes t, unless it is nil or does not fit in the available bytes.
func (e *encoder) traffic(t *Traffic, availableBytes int) {
	const headerSize = 3
	if t == nil {
		return
	}
	e.field = appendBitRate(e.field[:0], t.Ingest)
	e.field = appendBitRate(e.field, t.Sent)
	for _, feed := range t.Feeds {
		if id, ok := parseUUID(feed.From); ok {
			e.field = append(e.field, id[:]...)
			e.field = appendBitRate(e.field, feed.BitRate)
		}
	}
	if headerSize+len(e.field) <= availableBytes {
		e.bytes(fieldTraffic, e.field)
	}
}

func appendBitRate(dst []byte, bitRate int64) []byte {
	return binary.AppendUvarint(dst, clamp(float64(bitRate), maxBitRate))
}

func (d *decoder) traffic() *Traffic {
	t := &Traffic{}
	t.Ingest = int64(d.number(maxBitRate))
	t.Sent = int64(d.number(maxBitRate))
	for len(d.rest) > 0 && !d.failed {
		if len(d.rest) < 16 { // each feed starts with a binary UUID
			d.failed = true
			break
		}
		from := formatUUID([16]byte(d.rest))
		d.rest = d.rest[16:]
		t.Feeds = append(t.Feeds, Feed{From: from, BitRate: int64(d.number(maxBitRate))})
	}
	return t
}
