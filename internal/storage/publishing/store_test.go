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

// script runs its cases in order on one database, which the corpus records.
func script(t *testing.T, db *fsmtest.State) {
	for _, c := range []struct {
		name string
		run  func(storeFixture)
	}{
		{"a destination needs its user", storeFixture.createWithoutUser},
		{"a destination is created once", storeFixture.createTwice},
		{"a copy needs its destination", storeFixture.copyWithoutDestination},
		{"a copy follows a deleted video but outlives an expired one", storeFixture.deleteVideos},
		{"an empty copy is removed", storeFixture.removeCopy},
		{"a removed destination takes its copies along", storeFixture.removeDestination},
	} {
		passed := t.Run(c.name, func(t *testing.T) { c.run(storeFixture{t: t, db: db, store: NewStore(db, db)}) })
		if !passed {
			t.FailNow() // the later cases build on this one
		}
	}
}

const (
	ownerID       = 7
	destinationID = "d"
)

var createDestination = set{Destination: destinationID, Value: `{"id":"d","user":7}`}

type storeFixture struct {
	t     *testing.T
	db    *fsmtest.State
	store *Store
}

func (f storeFixture) expect(err, want error) {
	f.t.Helper()
	if !errors.Is(err, want) {
		f.t.Fatalf("got %v, want %v", err, want)
	}
}

func (f storeFixture) propose(c state.Command) error {
	_, err := f.db.Propose(f.t.Context(), c)
	return err
}

func (f storeFixture) expectStep(video string, want step) {
	f.t.Helper()
	it, err := f.store.item(f.t.Context(), destinationID, video)
	f.expect(err, nil)
	if got := it.nextStep(); got != want {
		f.t.Errorf("%s: step %d, want %d", video, got, want)
	}
}

func (f storeFixture) expectNoCopy(video string) {
	f.t.Helper()
	_, err := f.store.item(f.t.Context(), destinationID, video)
	f.expect(err, catalog.ErrNotFound)
}

func (f storeFixture) createWithoutUser() {
	f.expect(f.propose(createDestination), catalog.ErrNotFound)
}

func (f storeFixture) createTwice() {
	f.expect(f.propose(catalogtest.User(ownerID, "owner")), nil)
	f.expect(f.propose(createDestination), nil)
	f.expect(f.propose(createDestination), errConflict)
}

func (f storeFixture) copyWithoutDestination() {
	f.expect(f.propose(set{Destination: "other", Video: "v", Value: "{}"}), catalog.ErrNotFound)
}

func (f storeFixture) deleteVideos() {
	ctx := f.t.Context()
	for i, video := range []string{"deleted", "expired"} {
		f.expect(f.propose(catalogtest.Video(int64(i+1), video, ownerID)), nil)
		f.expect(f.store.updateCopy(ctx, destinationID, video, func(c *videoCopy) { c.Ref = remote.Ref{ID: video} }), nil)
	}
	f.expect(f.store.KeepCopies(ctx, "expired"), nil)
	f.expect(f.store.KeepCopies(ctx, "deleted"), nil)
	f.expect(f.store.ReleaseCopies(ctx, "deleted"), nil)
	f.expect(f.propose(catalogtest.SQLCommand{SQL: "DELETE FROM video"}), nil)
	f.expectStep("deleted", stepRemove)
	f.expectStep("expired", stepNone)
}

func (f storeFixture) removeCopy() {
	f.expect(f.store.updateCopy(f.t.Context(), destinationID, "expired", func(c *videoCopy) { *c = videoCopy{} }), nil)
	f.expectNoCopy("expired")
}

func (f storeFixture) removeDestination() {
	f.expect(f.store.updateDestination(f.t.Context(), destinationID, func(d *destination) { *d = destination{} }), nil)
	f.expect(f.propose(createDestination), nil)
	f.expectNoCopy("deleted")
}
