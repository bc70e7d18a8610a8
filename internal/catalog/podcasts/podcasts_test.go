package podcasts

import (
	"errors"
	"flag"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record scripts that have no corpus file yet")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "podcasts-1", Run: script}, fsmtest.Script{Name: "podcasts-2", Run: ownerScript})
}

func TestStore(t *testing.T) {
	script(t, fsmtest.New(t, register))
	ownerScript(t, fsmtest.New(t, register))
}

type step struct {
	channel int64
	set     Settings
	want    error
}

func script(t *testing.T, db *fsmtest.State) {
	run(t, db, []step{
		{1, Settings{Category: "music"}, ErrCategory},
		{1, Settings{Category: "Music", Subcategory: "Politics"}, ErrSubcategory},
		{2, Settings{Category: "Music"}, catalog.ErrNotFound},
		{1, Settings{Category: "Music"}, nil},
		{1, Settings{"News", "Daily News", true, ""}, nil},
	})
}

func ownerScript(t *testing.T, db *fsmtest.State) {
	run(t, db, []step{
		{2, Settings{Category: "Music", OwnerEmail: "ada@example.org"}, catalog.ErrNotFound},
		{1, Settings{Category: "Music", OwnerEmail: "ada@example.org"}, nil},
		{1, Settings{Category: "News", OwnerEmail: "Ada <ada@example.org>"}, ErrEmail},
		{1, Settings{Category: "News"}, nil},
	})
}

func run(t *testing.T, db *fsmtest.State, steps []step) {
	s := New(db, db)
	_, err := db.Propose(t.Context(), catalogtest.User(1, "alice"))
	assert.NoError(t, err)
	stored := Default
	for _, tt := range steps {
		if err := s.Set(t.Context(), tt.channel, tt.set); !errors.Is(err, tt.want) {
			t.Errorf("Set(%d, %v) = %v, want %v", tt.channel, tt.set, err, tt.want)
		}
		if tt.want == nil {
			stored = tt.set
		}
		if got, err := s.Get(t.Context(), 1); err != nil || got != stored {
			t.Errorf("Get = %v, %v; want %v", got, err, stored)
		}
	}
}
