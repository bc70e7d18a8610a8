package srt

import (
	"bytes"
	"time"

	"github.com/datarhei/gosrt/circular"
	"github.com/datarhei/gosrt/congestion"
	"github.com/datarhei/gosrt/congestion/live"
	"github.com/datarhei/gosrt/packet"
	"golang.org/x/time/rate"
)

// SRT's control packets: an ACK tells the sender which data packets have arrived. The sender
// answers each ACK with an ACKACK, from which the round-trip time (RTT) is measured. A NAK requests
// lost packets again. Every data packet is delivered a fixed latency after it should have arrived,
// which leaves time for those retransmissions.

const (
	// receiveWindow is how many packets may wait for delivery. It is enough to buffer maxLatency of
	// a stream at over 15 Mbit/s.
	receiveWindow = 8192
	// maxSequenceSpan is how far ahead the queue accepts a packet, here any distance. After a longer
	// gap, which an outage can cause, the queue would drop every packet.
	maxSequenceSpan   = packet.MAX_SEQUENCENUMBER
	keepAliveInterval = time.Second
	// ackInterval is longer than libsrt's, to save CPU. Losses are reported separately and at once.
	ackInterval    = 100 * time.Millisecond
	minNAKInterval = 20 * time.Millisecond
	// maxLateRate limits retransmitted and duplicate packets per second. Each of them costs a
	// search of the queue, and one goroutine serves all connections.
	maxLateRate = 2000
)

// receiver puts one connection's data packets in order and requests the missing ones. It does no
// I/O and reads no clock. Times are measured from the start of the connection.
type receiver struct {
	queue        congestion.Receiver
	latency      time.Duration
	send         func(packet.PacketHeader, packet.CIF)
	now          time.Duration
	delivered    []byte // delivered since the last tick
	lateLimiter  *rate.Limiter
	recoverUntil time.Duration // end of the wait for a retransmission

	// Delivery times are computed relative to the newest packet's timestamp and arrival time, so
	// drift between the sender's clock and the local clock cannot accumulate.
	newestSequence  circular.Number
	newestTimestamp uint32
	newestArrival   time.Duration

	ackNumber             uint32             // number of the last ACK
	ackTimes              [128]time.Duration // send time of each ACK, by ackNumber; 0 once answered
	ackedSequence         circular.Number    // sequence number in the last ACK
	ackConfirmed          bool               // the sender has answered the last ACK
	lastACKAt, lastSentAt time.Duration
	rtt, rttVariance      time.Duration
	hasRTT                bool
}

func newReceiver(first circular.Number, latency time.Duration, send func(packet.PacketHeader, packet.CIF)) *receiver {
	r := &receiver{
		latency: latency, newestSequence: first.Dec(), ackedSequence: first, ackConfirmed: true,
		lateLimiter: rate.NewLimiter(maxLateRate, maxLateRate),
		rtt:         100 * time.Millisecond, rttVariance: 50 * time.Millisecond,
	}
	r.send = func(h packet.PacketHeader, body packet.CIF) {
		r.lastSentAt = r.now
		send(h, body)
	}
	r.queue = live.NewReceiver(live.ReceiveConfig{
		InitialSequenceNumber: first,
		PeriodicNAKInterval:   microseconds(minNAKInterval),
		BufferPackets:         maxSequenceSpan,
		OnSendACK:             r.acknowledge,
		OnSendNAK: func(lost []circular.Number) {
			r.recoverUntil = r.now + latency
			r.send(packet.PacketHeader{ControlType: packet.CTRLTYPE_NAK}, &packet.CIFNAK{LostPacketSequenceNumber: lost})
		},
		OnDeliver: func(p packet.Packet) {
			r.delivered = append(r.delivered, p.Data()...)
			p.Decommission()
		},
	})
	return r
}

// push queues a decrypted data packet. Its delivery time is its expected arrival time plus the
// connection's latency.
func (r *receiver) push(p packet.Packet, now time.Duration) {
	if r.queue.Stats().PktBuf >= receiveWindow {
		return
	}
	r.now = now
	h := p.Header()
	// A packet that is not the newest was retransmitted, reordered or duplicated, and such packets
	// are rate limited. The limiter needs a time.Time, for which any fixed origin will do.
	if h.PacketSequenceNumber.Gt(r.newestSequence) {
		r.newestSequence, r.newestTimestamp, r.newestArrival = h.PacketSequenceNumber, h.Timestamp, now
	} else if !r.lateLimiter.AllowN(time.Unix(0, 0).Add(now), 1) {
		return
	}
	// age is how long before the newest packet this packet was first sent. PktTsbpdTime is the time
	// at which the queue delivers it.
	age := time.Duration(max(0, int32(r.newestTimestamp-h.Timestamp))) * time.Microsecond
	h.PktTsbpdTime = microseconds(max(0, r.newestArrival-age+r.latency))
	r.queue.Push(p)
}

// tick sends the reports that are due and returns the payload that is due.
func (r *receiver) tick(now time.Duration) (payload []byte) {
	r.now = now
	r.queue.Tick(microseconds(now))
	if now-r.lastSentAt >= keepAliveInterval {
		r.send(packet.PacketHeader{ControlType: packet.CTRLTYPE_KEEPALIVE}, nil)
	}
	payload, r.delivered = bytes.Clone(r.delivered), r.delivered[:0]
	return payload
}

// drain returns all queued payload, skipping the gaps.
func (r *receiver) drain() []byte { return r.tick(r.now + r.latency) }

// acknowledge sends an ACK for all packets before the given sequence number. It sends nothing if
// the sender has already confirmed that ACK. It also sends at most one ACK per ackInterval, once
// the round-trip time is known.
func (r *receiver) acknowledge(next circular.Number, _ bool) {
	isConfirmed := next.Equals(r.ackedSequence) && r.ackConfirmed
	isTooSoon := r.now-r.lastACKAt < ackInterval && r.hasRTT // the first round trip is measured at once
	if isConfirmed || isTooSoon {
		return
	}
	// ACK numbers count from 1, and skip 0 when they wrap.
	r.ackNumber = r.ackNumber%packet.MAX_SEQUENCENUMBER + 1
	r.ackTimes[r.ackNumber%uint32(len(r.ackTimes))] = r.now
	r.ackedSequence, r.ackConfirmed, r.lastACKAt = next, false, r.now
	packets, rate, _ := r.queue.PacketRate()
	r.send(packet.PacketHeader{ControlType: packet.CTRLTYPE_ACK, TypeSpecific: r.ackNumber}, &packet.CIFACK{
		LastACKPacketSequenceNumber: next, AvailableBufferSize: receiveWindow,
		RTT: uint32(r.rtt.Microseconds()), RTTVar: uint32(r.rttVariance.Microseconds()),
		PacketsReceivingRate: uint32(packets), ReceivingRate: uint32(rate),
	})
}

// handleACKACK handles an ACKACK, which measures the round-trip time.
func (r *receiver) handleACKACK(number uint32, now time.Duration) {
	sentAt := &r.ackTimes[number%uint32(len(r.ackTimes))]
	// Ignore the answer to an ACK that is too old to be in ackTimes, or that was already answered.
	if r.ackNumber-number >= uint32(len(r.ackTimes)) || *sentAt == 0 {
		return
	}
	sample := now - *sentAt
	*sentAt = 0
	r.ackConfirmed = r.ackConfirmed || number == r.ackNumber
	if !r.hasRTT {
		r.hasRTT, r.rtt, r.rttVariance = true, sample, sample/2
	}
	// Smooth the measurements as TCP does (RFC 6298, section 2).
	r.rttVariance += ((r.rtt - sample).Abs() - r.rttVariance) / 4
	r.rtt += (sample - r.rtt) / 8
	r.queue.SetNAKInterval(microseconds(max(minNAKInterval, (r.rtt+4*r.rttVariance)/2)))
}

func microseconds(d time.Duration) uint64 { return uint64(d.Microseconds()) }
