package replica

import (
	"errors"
	"testing"

	"shoal/internal/storage/lifecycle"
	"shoal/internal/testkit/assert"
)

// TestJoin merges two recordings of one broadcast.
func TestJoin(t *testing.T) {
	c := newCluster(t, "a")
	n, settled, lone := c.nodes["a"], c.begin(), c.begin()
	c.record(n, lone.session, 8, 0, 4)
	c.record(n, settled.session, 7, 0, length)
	assert.NoError(t, n.Join(t.Context(), lone.session, settled.session))
	if got := c.holders(settled.session, allOf7, [2]uint64{800, 804}); got != "a" {
		t.Errorf("segments = %v", c.segmentsOn(n, settled.session))
	}
	if got := c.segmentsOn(n, lone.session); len(got) > 0 {
		t.Errorf("%v is left of the other", got)
	}
	if left, err := n.store.StagedSessions(); err != nil || len(left) != 0 {
		t.Errorf("staged files remain: %v, %v", left, err)
	}
	if err := n.Join(t.Context(), settled.session, settled.session); err == nil || len(c.segmentsOn(n, settled.session)) == 0 {
		t.Errorf("Join into itself = %v; want an error and the recording kept", err)
	}
	// There is nothing left to add.
	if err := n.Join(t.Context(), lone.session, settled.session); err != nil {
		t.Error(err)
	}
	grows := c.begin()
	c.record(n, lone.session, 8, 0, 4)
	_, err := n.store.Begin(grows.session)
	assert.NoError(t, err)
	if err := n.Join(t.Context(), lone.session, grows.session); !errors.Is(err, lifecycle.ErrInProgress) || len(c.segmentsOn(n, lone.session)) == 0 {
		t.Errorf("Join into an active recording: %v", err)
	}
}
