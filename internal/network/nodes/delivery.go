package nodes

import (
	"encoding/binary"
	"math"
)

// Delivery describes the viewers of a stream who do not use plain HLS.
type Delivery struct {
	WHEP, Mesh   int // viewers
	SavedBitrate int // bit/s that viewers receive from each other

	WebTransport, WebSocket int // viewers
}

func (d Delivery) plus(o Delivery) Delivery {
	saved := min(int64(d.SavedBitrate)+int64(o.SavedBitrate), math.MaxInt)
	return Delivery{d.WHEP + o.WHEP, d.Mesh + o.Mesh, int(saved), d.WebTransport + o.WebTransport, d.WebSocket + o.WebSocket}
}

// Delivery adds the other nodes' figures for a stream to this node's. It answers from memory.
func (b *Board) Delivery(video string, here Delivery) Delivery {
	return here.plus((*b.turnout.Load())[video].delivery)
}

// deliveries writes as many entries as fit in room bytes.
func (f *frame) deliveries(all []Held, room int) {
	const header, maxEntry = 3, 2 + 5*binary.MaxVarintLen32
	f.field = f.field[:0]
	for i, h := range all {
		if d := h.Delivery; d != (Delivery{}) && header+len(f.field)+maxEntry <= room {
			for _, n := range []int{i, d.WHEP, d.Mesh, d.SavedBitrate, d.WebTransport, d.WebSocket} {
				f.field = binary.AppendUvarint(f.field, clamp(float64(n), math.MaxInt32))
			}
		}
	}
	if len(f.field) > 0 {
		f.bytes(fieldDelivery, f.field)
	}
}

func (r *reader) deliveries(all []Held) {
	next := func() int { return int(r.number(math.MaxInt32)) }
	for len(r.b) > 0 && !r.bad {
		i, d := next(), Delivery{next(), next(), next(), next(), next()}
		if r.bad = r.bad || i >= len(all); !r.bad {
			all[i].Delivery = d
		}
	}
}
