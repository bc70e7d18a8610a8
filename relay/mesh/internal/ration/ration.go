// Package ration limits the parts that a node sends to a swarm of viewers when the node's line (its
// uplink) is too slow for all requests. It has no I/O or clock.
//
// Without a limit, an overload feeds itself. Parts arrive late at the roots, the peers whom the
// node feeds directly. The peers below them then fetch from the node too, and nobody plays. A Queue
// serves first the peers who feed the most viewers, so a shortage affects only the newest viewers
// who feed nobody.
package ration

import (
	"cmp"
	"slices"
	"time"

	"shoal/relay/mesh/wire"
)

// burstTime is how long a Queue may save up its rate. It is about the queue of a home router.
const burstTime = 250 * time.Millisecond

// Request is a peer's request for a part.
type Request struct {
	Peer     wire.PeerID
	Seq      uint32
	Size     int           // bytes
	Audience int           // viewers who get the part through this peer, including itself
	Deadline time.Duration // after this time, the part is of no use
}

// Queue holds the requests that the line cannot carry yet. The zero value is empty.
type Queue struct {
	waiting []Request     // most important first
	freeAt  time.Duration // when the line will have carried the parts so far
	sentAt  time.Duration // when the last request was served
	nextSeq uint32        // no peer who feeds others has been sent this part or a later one
}

// Add queues a request, unless it is queued already.
func (q *Queue) Add(r Request) {
	if slices.ContainsFunc(q.waiting, func(w Request) bool { return w.Peer == r.Peer && w.Seq == r.Seq }) {
		return
	}
	i, _ := slices.BinarySearchFunc(q.waiting, r, func(a, b Request) int {
		return cmp.Or(cmp.Compare(b.Audience, a.Audience), cmp.Compare(a.Peer, b.Peer), cmp.Compare(a.Seq, b.Seq))
	})
	q.waiting = slices.Insert(q.waiting, i, r)
}

// Remove withdraws a request if it is still waiting.
func (q *Queue) Remove(peer wire.PeerID, seq uint32) {
	q.waiting = slices.DeleteFunc(q.waiting, func(r Request) bool { return r.Peer == peer && r.Seq == seq })
}

// Len returns the number of waiting requests.
func (q *Queue) Len() int { return len(q.waiting) }

// Take removes and returns the requests that may be served now, at a positive rate in bit/s. If
// others remain, it also returns when to call it again.
func (q *Queue) Take(now time.Duration, rate int64) (served []Request, next time.Duration) {
	q.waiting = slices.DeleteFunc(q.waiting, func(r Request) bool { return now > r.Deadline })
	q.freeAt = max(q.freeAt, now-burstTime)
	for len(q.waiting) > 0 && q.dueAt(q.waiting[0]) <= now {
		r := q.waiting[0]
		q.waiting, served = q.waiting[1:], append(served, r)
		q.sentAt = now
		if q.isFirstCopy(r) {
			q.nextSeq = r.Seq + 1
		}
		q.freeAt += time.Duration(int64(r.Size) * 8 * int64(time.Second) / rate)
	}
	if len(q.waiting) == 0 {
		return served, 0
	}
	return served, q.dueAt(q.waiting[0])
}

// dueAt returns when a request may be served. That is normally when the line is free. The first
// copy of a part (see isFirstCopy), however, waits at most burstTime after the previous send. At a
// low rate, it could otherwise be late because of a single repair, a part for a peer that has
// missed it. All the peers who depend on the first copy would then ask for repairs too.
func (q *Queue) dueAt(r Request) time.Duration {
	if q.isFirstCopy(r) {
		return min(q.freeAt, q.sentAt+burstTime)
	}
	return q.freeAt
}

// isFirstCopy reports whether r comes from a peer that feeds others, and is for a part that no such
// peer has been sent yet. The signed difference allows for sequence numbers that wrap around.
func (q *Queue) isFirstCopy(r Request) bool { return r.Audience > 1 && int32(r.Seq-q.nextSeq) >= 0 }
