// Package withdrawalstest tests a feature's kinds of withdrawals without a node. A withdrawal is a
// change that takes content or access away, such as a deletion. A site keeps a list of them, so
// that restoring an older backup does not undo them.
package withdrawalstest

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/testkit/assert"
)

// Scenario describes a site at its backup, and what is withdrawn afterwards.
type Scenario struct {
	Register      func(*state.Registry)
	Kinds         func(*fsmtest.State) []withdrawals.Kind
	Before, After func(*fsmtest.State) error
}

// Restore simulates restoring a backup that was made after Before. It runs Before and After on the
// site, writes the site's list of withdrawals after each, and returns the backup's state with the
// last list applied.
func (s Scenario) Restore(t *testing.T) *fsmtest.State {
	t.Helper()
	site, backup := fsmtest.New(t, s.Register), fsmtest.New(t, s.Register)
	assert.NoError(t, s.Before(backup))
	var lines withdrawals.Lines
	for _, change := range []func(*fsmtest.State) error{s.Before, s.After} {
		assert.NoError(t, change(site))
		var list bytes.Buffer
		assert.NoError(t, site.Read(t.Context(), func(q state.Querier) error {
			return withdrawals.Registry(s.Kinds(site)).Write(t.Context(), &list, q, lines)
		}))
		// Group the new list by kind, for the next round and for Apply.
		lines = withdrawals.Lines{}
		for line := range bytes.Lines(list.Bytes()) {
			var head struct{ Kind string }
			assert.NoError(t, json.Unmarshal(line, &head))
			lines[head.Kind] = append(lines[head.Kind], line)
		}
	}
	assert.NoError(t,
		withdrawals.Registry(s.Kinds(backup)).Apply(t.Context(), backup, lines, slog.New(slog.NewTextHandler(t.Output(), nil))))
	return backup
}
