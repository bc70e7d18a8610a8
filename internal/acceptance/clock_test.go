//go:build linux

package acceptance

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestJoinWithClockAt1970 joins a node whose time package is patched to report 1970, like a board
// without a real-time clock. Rebuilding the standard library takes several minutes.
func TestJoinWithClockAt1970(t *testing.T) {
	testenv.SoakOnly(t)
	slow := buildWithClockAt1970(t)
	c := startCluster(t, 1, node.Options{Lives: []string{"stage"}, Replay: true})
	board := node.Start(t, node.Options{Binary: slow, Args: []string{"--cluster.name", "n2"}})
	if line, err := board.AwaitLog(waitContext(t), "listening"); err != nil || !strings.Contains(line, "1970-") {
		t.Fatalf("the node's clock is not at 1970: %s (%v)", line, err)
	}
	for _, n := range []*node.Node{node.Start(t, node.Options{Args: []string{"--cluster.name", "n1"}}), board} {
		c.nodes, c.data = append(c.nodes, n), append(c.data, n.Data)
	}
	c.joinAll()
	if err := c.setDisplayName(2, "in 1970"); err != nil {
		t.Error(err)
	}
	for i := range c.nodes {
		if got := c.displayName(i); got != "in 1970" {
			t.Errorf("display name on n%d = %q", i, got)
		}
	}
	c.awaitConverged()
	// The node accepts an encoder, and the quorum depends on it once another node is lost.
	stop := c.encode(2, "stage")
	c.awaitSequence("the stream plays", 20*time.Second, func(top uint64, _ string) bool { return top >= 3 }, c.watch(1, "stage"), c.watch(2, "stage"))
	stop()
	c.awaitSingleReplay("stage")
	c.kill(0)
	c.await(c.within(20*time.Second), "writes succeed again", func() error { return c.setDisplayName(2, "still in 1970") })
	c.restart(0)
	c.awaitConverged()
	if got := c.displayName(0); got != "still in 1970" {
		t.Errorf("display name on n0 = %q", got)
	}
	// Restart the node, as after a power cut.
	c.nodes[2].Stop()
	c.nodes[2] = node.Start(t, node.Options{Binary: slow, Data: board.Data, Args: []string{"--cluster.name", "n2"}})
	c.await(c.within(20*time.Second), "the node has rejoined", func() error {
		if s := c.status(2); !s.Quorum {
			return errors.New("no quorum")
		}
		return nil
	})
	c.awaitConverged()
}

// buildWithClockAt1970 builds a binary whose clock has the right day and time, but the year 1970.
func buildWithClockAt1970(t *testing.T) (path string) {
	t.Helper()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	assert.NoError(t, err)
	original := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	const now = "sec, nsec, mono := runtimeNow()\n"
	return node.Variant(t, "development", map[string]node.Edit{
		original: node.ReplaceOnce(now, now+"\tsec %= 365 * 24 * 60 * 60\n"),
	})
}
