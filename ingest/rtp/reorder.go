package rtp

import (
	"slices"
	"time"

	"github.com/pion/rtp"
)

const (
	// maxReorderedPackets limits how many packets are buffered while waiting for a missing packet.
	maxReorderedPackets = 512
	// A sequence number that is maxMisorder or more behind the expected number means that the
	// sender restarted.
	maxMisorder = 3000
	// maxStalePackets consecutive packets with past sequence numbers also mean that the sender
	// restarted.
	maxStalePackets = 64
)

// receivedPacket is a packet with the time at which it was received.
type receivedPacket struct {
	packet *rtp.Packet
	at     time.Time
}

// reorderer sorts packets by sequence number and drops duplicates. Its wait is bounded by time,
// because a bound in packets alone would stall audio for seconds after each loss.
type reorderer struct {
	delay      time.Duration // how long to wait for a missing packet
	started    bool
	next       uint16           // the expected sequence number
	staleCount int              // consecutive packets with past sequence numbers
	waiting    []receivedPacket // sorted by sequence number
}

func (r *reorderer) push(received receivedPacket) {
	seq := received.packet.SequenceNumber
	// Without a delay, packets arrive in order, so a past sequence number means a restart at once.
	if !r.started || r.delay == 0 && int16(seq-r.next) < 0 {
		r.started, r.next = true, seq
	}
	if ahead := int16(seq - r.next); ahead < 0 {
		r.staleCount++
		if r.staleCount < maxStalePackets && ahead > -maxMisorder {
			return // a duplicate, or a packet that came too late
		}
		// The sender has restarted. Expecting the previous number makes pop report one lost packet.
		r.next, r.waiting = seq-1, nil
	}
	r.staleCount = 0
	i, duplicate := slices.BinarySearchFunc(r.waiting, seq-r.next, func(w receivedPacket, ahead uint16) int {
		return int(w.packet.SequenceNumber-r.next) - int(ahead)
	})
	if !duplicate {
		r.waiting = slices.Insert(r.waiting, i, received)
	}
}

// pop returns the next packet that is due, and the number of packets lost before it.
func (r *reorderer) pop(now time.Time) (received receivedPacket, lost int, ok bool) {
	if len(r.waiting) == 0 {
		return receivedPacket{}, 0, false
	}
	received = r.waiting[0]
	lost = int(received.packet.SequenceNumber - r.next)
	if lost > 0 && len(r.waiting) < maxReorderedPackets && now.Sub(received.at) < r.delay {
		return receivedPacket{}, 0, false
	}
	r.next, r.waiting = received.packet.SequenceNumber+1, slices.Delete(r.waiting, 0, 1)
	return received, lost, true
}
