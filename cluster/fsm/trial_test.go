package fsm_test

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

// A trial reports a deletion with its cascade, and leaves the state, a preview and the checksum as they were.
func TestTrial(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg) })
	_, err := db.Propose(t.Context(), catalogtest.User(7, "ada"))
	assert.NoError(t, err)
	countUsers := func(q state.Querier) int {
		n, err := state.Value[int](t.Context(), q, "users", `SELECT count(*) FROM user`)
		assert.NoError(t, err)
		return n
	}
	for base, users := range map[state.Command]int{nil: 1, new(catalogtest.User(8, "bob")): 2} {
		assert.NoError(t, db.Machine().Trial(base, time.Now(), func(trial state.Trial) error {
			err := trial.Try(catalogtest.SQLCommand{SQL: `DELETE FROM user WHERE id = 7`}, func(changed state.ChangedRows) error {
				if !slices.Equal(changed.Deleted["user"], []int64{7}) || !changed.Deletes("account") || countUsers(trial) != users-1 {
					t.Errorf("during the trial: %+v, %d users", changed, countUsers(trial))
				}
				return nil
			})
			if got := countUsers(trial); got != users {
				t.Errorf("after the trial: %d users, want %d", got, users)
			}
			return err
		}))
	}
	other := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg) })
	_, err = other.Propose(t.Context(), catalogtest.User(7, "ada"))
	assert.NoError(t, err)
	hashes := map[string]bool{}
	for _, s := range []*fsmtest.State{db, other} {
		_, err = s.Propose(t.Context(), catalogtest.User(9, "eve"))
		assert.NoError(t, err)
		hash, _, err := s.Machine().Hash(t.Context())
		assert.NoError(t, err)
		hashes[hash] = true
	}
	if len(hashes) != 1 {
		t.Error("the trials have changed the checksum")
	}
}
