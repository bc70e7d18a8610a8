package testnet

import (
	"math/rand/v2"
	"time"
)

// Rule sets the delay, loss and rate limit for one direction between two hosts. The zero value
// passes everything at once.
type Rule struct {
	Delay     time.Duration
	Jitter    time.Duration // maximum extra delay, uniformly distributed; reorders packets
	Loss      float64       // fraction of packets that are lost, 0 to 1
	Burst     time.Duration // if set, all packets in a period of this length are lost or none
	Duplicate float64       // fraction of packets that are delivered twice
	Rate      int64         // bits per second; 0 for no limit
	Queue     time.Duration // maximum queueing delay before a packet is dropped; 0 for 200 ms
	MTU       int           // larger packets are dropped without an ICMP error; 0 for no limit
}

// Traffic counts the packets and bytes of one direction between two hosts.
type Traffic struct {
	Packets    int64 // sent, including lost ones
	Bytes      int64 // sent, including IP headers
	Lost       int64 // dropped because of Rule.Loss, a full queue or a cut
	Duplicated int64
}

// defaultQueueDelay is the default Rule.Queue, typical of a home router.
const defaultQueueDelay = 200 * time.Millisecond

// direction is a one-way link between two hosts. It has its own random source, so that its behavior
// depends only on the seed and its own packets.
type direction struct {
	rule    Rule
	cut     bool
	random  *rand.Rand
	idleAt  time.Time // when the queued packets will have been sent
	traffic Traffic

	periodEnd  time.Time // see Rule.Burst
	periodLost bool
}

func newDirection(seed uint64, from, to int) *direction {
	return &direction{random: rand.New(rand.NewPCG(seed, uint64(from)<<32|uint64(to)))}
}

// arrivalTimes returns when a packet arrives, given its send time and its size in bytes. The result
// is empty if the packet is lost, and has two elements if it is duplicated.
func (d *direction) arrivalTimes(now time.Time, size int) (arrivals []time.Time) {
	// Always draw four numbers, so that changing a rule does not shift the random sequence.
	lost, duplicated := d.random.Float64() < d.rule.Loss, d.random.Float64() < d.rule.Duplicate
	jitter, duplicateJitter := d.random.Float64(), d.random.Float64()
	if d.rule.Burst > 0 {
		if now.After(d.periodEnd) {
			d.periodEnd, d.periodLost = now.Add(d.rule.Burst), lost
		}
		lost = d.periodLost
	}
	d.traffic.Packets++
	d.traffic.Bytes += int64(size)
	at := now
	if d.rule.Rate > 0 && !d.cut {
		if !d.enqueue(now, size) {
			d.traffic.Lost++
			return nil
		}
		at = d.idleAt
	}
	isTooLarge := d.rule.MTU > 0 && size > d.rule.MTU
	if d.cut || lost || isTooLarge {
		d.traffic.Lost++
		return nil
	}
	arrive := func(fraction float64) time.Time {
		return at.Add(d.rule.Delay + time.Duration(fraction*float64(d.rule.Jitter)))
	}
	arrivals = append(arrivals, arrive(jitter))
	if duplicated {
		d.traffic.Duplicated++
		arrivals = append(arrivals, arrive(duplicateJitter))
	}
	return arrivals
}

// enqueue adds a packet to the queue of a link with a rate limit, which moves idleAt to the time when
// the packet will have been sent. It returns false if the queue is full.
func (d *direction) enqueue(now time.Time, size int) bool {
	maxDelay := d.rule.Queue
	if maxDelay == 0 {
		maxDelay = defaultQueueDelay
	}
	if d.idleAt.Before(now) {
		d.idleAt = now
	}
	if d.idleAt.Sub(now) > maxDelay {
		return false
	}
	d.idleAt = d.idleAt.Add(time.Duration(int64(size) * 8 * int64(time.Second) / d.rule.Rate))
	return true
}
