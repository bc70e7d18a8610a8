package replica

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestWithheldRecordingStaysLocal(t *testing.T) {
	c := newCluster(t, "a", "b")
	var released atomic.Bool
	c.nodes["a"].Withheld = func(string) bool { return !released.Load() }
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	c.rounds(5)
	for id, n := range c.nodes {
		if _, err := n.OpenTrimmed(b.session); err == nil {
			t.Errorf("node %s serves the recording", id)
		}
	}
	if got := c.registeredCopies(b.session); got != "a+" {
		t.Errorf("registered replicas = %q, want only the original", got)
	}
	released.Store(true)
	c.rounds(20)
	c.expect(b, "ab", "a+b+", allOf7)
}

func TestNeededSurplusReplicaIsKept(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	var rescued atomic.Bool
	b := c.begin()
	for _, n := range c.nodes {
		n.Lifecycle.Needed = func(string) bool { return !rescued.Load() }
		c.record(n, b.session, 7, 0, length)
	}
	c.end(b, 2*length*time.Second)
	for _, want := range []int{3, 2} {
		c.rounds(20)
		got := 0
		for _, n := range c.nodes {
			if n.store.Size(b.session) > 0 {
				got++
			}
		}
		if got != want {
			t.Errorf("%d nodes have the recording, want %d", got, want)
		}
		rescued.Store(true)
	}
}
