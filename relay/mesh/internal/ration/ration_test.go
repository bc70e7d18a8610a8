package ration

import (
	"slices"
	"testing"
	"time"

	"shoal/relay/mesh/wire"
)

func TestQueue(t *testing.T) {
	const rate = 8000 // a part takes a second
	var q Queue
	for _, r := range []Request{
		{Peer: 4, Audience: 1},
		{Peer: 2, Audience: 1},
		{Peer: 9, Audience: 20},
		{Peer: 2, Audience: 1}, // repeated
		{Peer: 3, Audience: 1},
		{Peer: 7, Audience: 5}, // withdrawn
	} {
		r.Size, r.Deadline = 1000, 2500*time.Millisecond
		q.Add(r)
	}
	q.Remove(7, 0)
	q.Remove(9, 1) // another part
	var order []wire.PeerID
	var times []time.Duration
	for now := time.Duration(0); ; {
		served, next := q.Take(now, rate)
		for _, r := range served {
			order, times = append(order, r.Peer), append(times, now)
		}
		if next == 0 {
			break
		}
		now = next
	}
	if !slices.Equal(order, []wire.PeerID{9, 2, 3}) || !slices.Equal(times, []time.Duration{0, time.Second, 2 * time.Second}) {
		t.Errorf("served %v at %v, want the largest audience and then the oldest peers, one a second until the deadline", order, times)
	}
}
