package replica

import (
	"errors"
	"os"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestBackfill starts a replica in the middle of a broadcast. It must fetch the earlier segments
// while both nodes record, so that losing the other node loses nothing.
func TestBackfill(t *testing.T) {
	c := newCluster(t, "a", "b")
	a, b, live := c.nodes["a"], c.nodes["b"], c.begin()
	c.record(a, live.session, 6, 0, length)
	c.record(a, live.session, 7, 0, length)
	first := uint64(700) + 5
	grow := func() {
		for _, n := range []*node{a, b} {
			_, err := n.store.Begin(live.session)
			assert.NoError(t, err)
		}
	}
	grow()
	if err := b.Backfill(t.Context(), live.session, "a", first); !errors.Is(err, errNoLocalData) || len(c.segmentsOn(b, live.session)) != 0 {
		t.Errorf("backfill without local data: %v", err)
	}
	c.record(b, live.session, 7, 5, length-1) // it lags behind
	grow()
	c.mu.Lock()
	c.gone["a"] = true
	c.mu.Unlock()
	if err := b.Backfill(t.Context(), live.session, "a", first); err == nil {
		t.Error("backfill from an unreachable node succeeded")
	}
	c.mu.Lock()
	clear(c.gone)
	c.cut = 2000 // and then its streams break
	c.mu.Unlock()
	if err := b.Backfill(t.Context(), live.session, "a", first); err == nil {
		t.Error("backfill over a broken stream succeeded")
	}
	c.mu.Lock()
	c.cut = 0
	c.mu.Unlock()
	for range 2 { // the second time there is nothing to fetch
		assert.NoError(t, b.Backfill(t.Context(), live.session, "a", first))
	}
	got := c.segmentsOn(b, live.session)
	if len(got) != 2*length-1 || got[0] != 600 || got[len(got)-1] != 700+uint64(length)-2 {
		t.Errorf("segments = %v", got)
	}
	if left, err := b.store.StagedSessions(); err != nil || len(left) != 0 {
		t.Errorf("staged files remain: %v, %v", left, err)
	}
}

// A gap is filled while both nodes record, and the segments that the recorder has yet to reach are not.
func TestBackfillGap(t *testing.T) {
	c := newCluster(t, "a", "b")
	a, b, live := c.nodes["a"], c.nodes["b"], c.begin()
	c.record(a, live.session, 7, 0, length)
	c.record(b, live.session, 7, 0, 2)
	c.record(b, live.session, 7, 5, length-1)
	for _, n := range []*node{a, b} {
		_, err := n.store.Begin(live.session)
		assert.NoError(t, err)
	}
	// The cleanup must leave an unfinished transfer alone, or a long one would never finish.
	staging, err := b.store.StagingDir(live.session)
	assert.NoError(t, errors.Join(err, os.MkdirAll(staging, 0o750), b.removeStale(t.Context(), nil)))
	if _, err := os.Stat(staging); err != nil {
		t.Error(err)
	}
	assert.NoError(t, b.Backfill(t.Context(), live.session, "a", 700))
	if got := c.segmentsOn(b, live.session); len(got) != length-1 || got[len(got)-1] != 700+uint64(length)-2 {
		t.Errorf("segments = %v", got)
	}
}
