package publishing

import (
	"errors"
	"flag"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/storage/trim"
)

var updateCorpus = flag.Bool("update", false, "record the corpus")

func register(reg *state.Registry) {
	catalogtest.Register(reg, trim.Register)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *updateCorpus, register, fsmtest.Script{Name: "publishing-1", Run: script})
}

func TestStore(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), NewStore(db, db)
	expect := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	propose := func(c state.Command) error {
		_, err := db.Propose(ctx, c)
		return err
	}
	create := set{Destination: "d", Value: `{"id":"d","user":7}`}
	expect(propose(create), catalog.ErrNotFound)
	expect(propose(catalogtest.User(7, "owner")), nil)
	expect(propose(create), nil)
	expect(propose(create), errConflict)
	expect(propose(set{Destination: "other", Video: "v", Value: "{}"}), catalog.ErrNotFound)

	for i, video := range []string{"deleted", "expired"} {
		expect(propose(catalogtest.Video(int64(i+1), video, 7)), nil)
		expect(s.updateCopy(ctx, "d", video, func(c *videoCopy) { c.Ref = remote.Ref{ID: video} }), nil)
	}
	expect(s.KeepCopies(ctx, "expired"), nil)
	expect(s.KeepCopies(ctx, "deleted"), nil)
	expect(s.ReleaseCopies(ctx, "deleted"), nil)
	expect(propose(catalogtest.SQLCommand{SQL: "DELETE FROM video"}), nil)
	for video, want := range map[string]step{"deleted": stepRemove, "expired": stepForget} {
		it, err := s.item(ctx, "d", video)
		expect(err, nil)
		if got := it.nextStep(); got != want {
			t.Errorf("%s: step %d, want %d", video, got, want)
		}
	}

	expect(s.updateCopy(ctx, "d", "expired", func(c *videoCopy) { *c = videoCopy{} }), nil)
	_, err := s.item(ctx, "d", "expired")
	expect(err, catalog.ErrNotFound)
	expect(s.updateDestination(ctx, "d", func(d *destination) { *d = destination{} }), nil)
	expect(propose(create), nil)
	_, err = s.item(ctx, "d", "deleted")
	expect(err, catalog.ErrNotFound)
}
