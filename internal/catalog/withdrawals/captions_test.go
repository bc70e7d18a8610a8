package withdrawals

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

func TestCaptionsOfSameLengthDiffer(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg) })
	var lister captionLister
	versionAfter := func(commands ...state.Command) (version string) {
		for _, c := range commands {
			_, err := db.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
		assert.NoError(t, db.Read(t.Context(), func(q state.Querier) error {
			return lister.list(t.Context(), q, func(it Item) error {
				version = it.version()
				return nil
			})
		}))
		return version
	}
	store := func(values string) state.Command {
		return catalogtest.SQLCommand{SQL: `REPLACE INTO caption VALUES (1, 'en', ` + values + `)`}
	}
	first := versionAfter(catalogtest.User(1, "owner"), catalogtest.Video(1, "video", 1), store(`1, x'0102'`))
	if versionAfter(store(`2, x'0102'`)) != first {
		t.Error("saving the same text again changed its version")
	}
	if versionAfter(store(`3, x'0304'`)) == first {
		t.Error("another text of the same length has the same version")
	}
}
