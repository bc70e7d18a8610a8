package fsm

import (
	"bytes"
	"context"
	"io"
	"path/filepath"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// TestTablesFollowMigrationsAndRestores also checks that each of these changes is reported.
func TestTablesFollowMigrationsAndRestores(t *testing.T) {
	m, _ := run(t, filepath.Join(t.TempDir(), "state.db"), 2)
	changes := state.Changes(t.Context(), state.TableReader(m, "item"))
	check := func(step string, want bool) {
		t.Helper()
		select {
		case <-changes:
		default:
			t.Errorf("%s was not reported as a change", step)
		}
		for range 2 {
			if got, err := hasLaterTable(t.Context(), m); got != want || err != nil {
				t.Errorf("after %s: HasTable = %v, %v; want %v", step, got, err, want)
			}
		}
	}
	logs := script(t, first, second)
	m.ApplyBatch(logs[:1])
	check("the first migration", false)
	var before, after bytes.Buffer
	_, err := m.WriteCopy(&before)
	assert.NoError(t, err)
	m.ApplyBatch(logs[1:])
	check("the last migration", true)
	_, err = m.WriteCopy(&after)
	assert.NoError(t, err)
	assert.NoError(t, m.Restore(io.NopCloser(&before)))
	check("restoring the older copy", false)
	assert.NoError(t, m.Restore(io.NopCloser(&after)))
	check("restoring the newer copy", true)

	// A query would fail with this context.
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := hasLaterTable(ended, m); !got || err != nil {
		t.Errorf("HasTable = %v, %v; want a cached answer", got, err)
	}
}

func hasLaterTable(queryCtx context.Context, m *Machine) (bool, error) {
	return state.Get(context.Background(), m, func(q state.Querier) (bool, error) { return state.HasTable(queryCtx, q, "later") })
}
