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

func TestRootDoesNotWaitForRepair(t *testing.T) {
	const rate = 8000 // a part takes a second
	var q Queue
	q.Add(Request{Peer: 5, Seq: 0, Size: 1000, Audience: 1, Deadline: time.Minute})
	q.Take(0, rate)
	for peer := range wire.PeerID(2) {
		q.Add(Request{Peer: peer, Seq: 1, Size: 1000, Audience: 20, Deadline: time.Minute})
	}
	if served, next := q.Take(0, rate); len(served) > 0 || next != burstTime {
		t.Fatalf("served %v, next at %v; want to wait until the repair has left the router", served, next)
	}
	if served, next := q.Take(burstTime, rate); len(served) != 1 || next != 2*time.Second {
		t.Errorf("served %v, next at %v; want one copy early, and the second at the rate", served, next)
	}
}
