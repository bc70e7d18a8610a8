package replica

import (
	"errors"
	"testing"

	"shoal/internal/storage/blob"
	"shoal/internal/testkit/assert"
)

// TestBestWithUnresponsiveNode checks that a recording counts as missing only if every node has
// responded. The node that ends a broadcast deletes a missing recording from all nodes.
func TestBestWithUnresponsiveNode(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	a, holder, session := c.nodes["a"], c.nodes["c"], c.begin().session
	_, err := holder.store.Begin(session)
	assert.NoError(t, err)
	if _, _, err := a.Best(t.Context(), session); !errors.Is(err, blob.ErrNotFound) {
		t.Errorf("before the first frame: error = %v; want ErrNotFound", err)
	}

	c.record(holder, session, 7, 0, 4)
	c.breakAfter(1)
	if _, _, err := a.Best(t.Context(), session); err == nil || errors.Is(err, blob.ErrNotFound) {
		t.Errorf("broken connection: error = %v; want the connection's error", err)
	}
	c.breakAfter(0)

	c.setUnreachable("c", true)
	if _, _, err := a.Best(t.Context(), session); err == nil || errors.Is(err, blob.ErrNotFound) {
		t.Errorf("holder offline: error = %v; want an offline error", err)
	}
	c.setUnreachable("c", false)

	c.setUnreachable("b", true)
	if node, _, err := a.Best(t.Context(), session); err != nil || node != "c" {
		t.Errorf("other node offline: Best = %q, %v; want c", node, err)
	}
}
