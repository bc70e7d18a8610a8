package nodes

import (
	"encoding/binary"
	"math"
	"slices"
)

// Delivery counts a stream's viewers by protocol, except those who use plain HLS.
type Delivery struct {
	WHEP, Mesh   int // viewers over WebRTC (WHEP), and in the peer-to-peer mesh
	SavedBitrate int // bit/s that viewers receive from each other

	WebTransport, WebSocket int // viewers
	Icecast, RTSP           int // viewers

	Freezing int // viewers on any protocol whose playback has just frozen
}

func (d Delivery) plus(o Delivery) Delivery {
	saved := min(int64(d.SavedBitrate)+int64(o.SavedBitrate), math.MaxInt)
	return Delivery{
		d.WHEP + o.WHEP, d.Mesh + o.Mesh, int(saved), d.WebTransport + o.WebTransport, d.WebSocket + o.WebSocket,
		d.Icecast + o.Icecast, d.RTSP + o.RTSP, d.Freezing + o.Freezing,
	}
}

// Delivery returns a stream's counts for the whole cluster, given the counts on this node. It does
// no I/O.
func (b *Board) Delivery(video string, local Delivery) Delivery {
	return local.plus((*b.remoteViewers.Load())[video].delivery)
}

// fields returns pointers to the counts that are encoded under the given field number of a
// SoftState. The counts are split between several fields, because older releases
// expect a fixed number of counts in each entry of fieldDelivery.
func (d *Delivery) fields(fieldNumber uint64) []*int {
	switch fieldNumber {
	case fieldFreezing:
		return []*int{&d.Freezing}
	case fieldPlayers:
		return []*int{&d.Icecast, &d.RTSP}
	}
	return []*int{&d.WHEP, &d.Mesh, &d.SavedBitrate, &d.WebTransport, &d.WebSocket}
}

// deliveries encodes the streams' Delivery counts as one field. It omits the entries that do not
// fit in the available bytes.
func (e *encoder) deliveries(fieldNumber uint64, all []HeldStream, availableBytes int) {
	// In bytes: the field's number and length, and a stream's index with up to five counts.
	const header, maxEntry = 3, 2 + 5*binary.MaxVarintLen32
	e.field = e.field[:0] // the buffer for the field's value
	for i := range all {
		counts := all[i].Delivery.fields(fieldNumber)
		hasCounts := slices.ContainsFunc(counts, func(n *int) bool { return *n != 0 })
		fits := header+len(e.field)+maxEntry <= availableBytes
		if hasCounts && fits {
			e.field = binary.AppendUvarint(e.field, uint64(i))
			for _, n := range counts {
				e.field = binary.AppendUvarint(e.field, clamp(float64(*n), math.MaxInt32))
			}
		}
	}
	if len(e.field) > 0 {
		e.bytes(fieldNumber, e.field)
	}
}

// deliveries decodes a field written by encoder.deliveries into the streams' Delivery counts.
func (d *decoder) deliveries(fieldNumber uint64, all []HeldStream) {
	next := func() int { return int(d.number(math.MaxInt32)) }
	for len(d.rest) > 0 && !d.failed {
		i := next() // the stream's index in all
		d.failed = d.failed || i >= len(all)
		if !d.failed {
			for _, n := range all[i].Delivery.fields(fieldNumber) {
				*n = next()
			}
		}
	}
}
