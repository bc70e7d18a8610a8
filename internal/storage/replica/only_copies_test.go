package replica

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// mediaFile returns the path of the only media file of a node's replica.
func (c *cluster) mediaFile(node, session string) string {
	c.t.Helper()
	dir, err := c.nodes[node].store.Recording(session)
	assert.NoError(c.t, err)
	files, err := filepath.Glob(filepath.Join(dir, "*.mp4"))
	assert.NoError(c.t, err)
	if len(files) != 1 {
		c.t.Fatalf("media files on %s: %v", node, files)
	}
	return files[0]
}

func TestOnlyCopies(t *testing.T) {
	// registerApart lets each node register its replica as complete while it cannot see the other.
	registerApart := func(c *cluster) {
		for _, away := range []string{"a", "b"} {
			c.setUnreachable(away, true)
			c.round()
			c.setUnreachable(away, false)
		}
	}
	for _, tt := range []struct {
		name     string
		onA, onB [2]int // ranges of segments
		then     func(c *cluster, session string)
		isLost   bool
	}{
		{name: "not registered yet", onA: [2]int{0, length}, isLost: true},
		{name: "not on this node", onB: [2]int{0, length}},
		{name: "recorded by both", onA: [2]int{0, length}, onB: [2]int{0, length}},
		{name: "copied", onA: [2]int{0, length}, then: func(c *cluster, _ string) { c.rounds(4) }},
		{name: "completed in two runs", onA: [2]int{0, length}, onB: [2]int{0, 3}, then: func(c *cluster, _ string) { c.rounds(4) }},
		{
			name: "the other copy is shorter", onA: [2]int{0, length}, onB: [2]int{0, length - 1}, isLost: true,
			then: func(c *cluster, _ string) { registerApart(c) },
		},
		{
			name: "the other copy is larger, but lacks the start", onA: [2]int{0, 2}, onB: [2]int{2, length}, isLost: true,
			then: func(c *cluster, _ string) { registerApart(c) },
		},
		{
			name: "unreachable before it has registered", onA: [2]int{0, length}, onB: [2]int{0, 3}, isLost: true,
			then: func(c *cluster, _ string) {
				c.setUnreachable("a", true)
				c.round()
			},
		},
		{
			name: "unreachable and copied", onA: [2]int{0, length}, onB: [2]int{0, 3},
			then: func(c *cluster, _ string) {
				c.rounds(4)
				c.setUnreachable("a", true)
			},
		},
		{
			name: "the other node is draining too", onA: [2]int{0, length}, onB: [2]int{0, length}, isLost: true,
			then: func(c *cluster, _ string) { c.change("b", func(n *Node) { n.Draining = true }) },
		},
		{
			name: "the other file was cut short", onA: [2]int{0, length}, isLost: true,
			then: func(c *cluster, session string) {
				c.rounds(4)
				assert.NoError(c.t, os.Truncate(c.mediaFile("b", session), 5000))
			},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			b := c.begin()
			for id, segments := range map[string][2]int{"a": tt.onA, "b": tt.onB} {
				if segments[1] > 0 {
					c.record(c.nodes[id], b.session, 7, segments[0], segments[1])
				}
			}
			c.end(b, 2*length*time.Second)
			if tt.then != nil {
				tt.then(c, b.session)
			}
			got, err := c.nodes["b"].OnlyCopies(t.Context(), "a")
			assert.NoError(t, err)
			if isLost := len(got) == 1 && got[0].Session == b.session; isLost != tt.isLost {
				t.Errorf("OnlyCopies = %+v", got)
			}
		})
	}
}

func TestOnlyCopyOfRunningBroadcast(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.record(c.nodes["b"], b.session, 7, 4, length)
	for _, n := range c.nodes {
		_, err := n.store.Begin(b.session)
		assert.NoError(t, err)
	}
	for holder, want := range map[string]int{"a": 1, "b": 0} {
		got, err := c.nodes["b"].OnlyCopies(t.Context(), holder)
		assert.NoError(t, err)
		if len(got) != want {
			t.Errorf("OnlyCopies(%s) = %+v", holder, got)
		}
	}
}
