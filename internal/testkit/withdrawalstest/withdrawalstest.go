// Package withdrawalstest tests a feature's kinds of withdrawals without a node.
package withdrawalstest

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/withdrawals"
)

// Scenario describes a site at its backup, and what is withdrawn afterwards.
type Scenario struct {
	Register      func(*state.Registry)
	Kinds         func(*fsmtest.State) []withdrawals.Kind
	Before, After func(*fsmtest.State) error
}

// Restore returns the state of the backup, with the site's last list applied.
func (s Scenario) Restore(t *testing.T) *fsmtest.State {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	site, backup := fsmtest.New(t, s.Register), fsmtest.New(t, s.Register)
	must(s.Before(backup))
	var lines withdrawals.Lines
	for _, change := range []func(*fsmtest.State) error{s.Before, s.After} {
		must(change(site))
		var list bytes.Buffer
		must(site.Read(t.Context(), func(q state.Querier) error {
			return withdrawals.Registry(s.Kinds(site)).Write(t.Context(), &list, q, lines)
		}))
		lines = withdrawals.Lines{}
		for line := range bytes.Lines(list.Bytes()) {
			var head struct{ Kind string }
			must(json.Unmarshal(line, &head))
			lines[head.Kind] = append(lines[head.Kind], line)
		}
	}
	must(withdrawals.Registry(s.Kinds(backup)).Apply(t.Context(), backup, lines, slog.New(slog.NewTextHandler(t.Output(), nil))))
	return backup
}
