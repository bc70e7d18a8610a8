package plugins

import (
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/testkit/withdrawalstest"
)

func TestRemovedPluginStaysOffAfterRestore(t *testing.T) {
	ctx, dark := t.Context(), theme("dark")
	db := withdrawalstest.Scenario{
		Register: register,
		Kinds:    func(db *fsmtest.State) []withdrawals.Kind { return []withdrawals.Kind{New(db, db).Withdrawals()} },
		Before: func(db *fsmtest.State) error {
			return errors.Join(New(db, db).Install(ctx, dark), New(db, db).Configure(ctx, "dark", new(true), nil))
		},
		After: func(db *fsmtest.State) error { return New(db, db).Remove(ctx, "dark") },
	}.Restore(t)
	if p, err := New(db, db).Get(ctx, "dark"); err != nil || p.Enabled {
		t.Errorf("got %+v, %v; want it off", p, err)
	}
}
