package collections

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

// slowReader counts reads, each of which takes a second.
type slowReader struct {
	state.Reader
	reads atomic.Int32
}

func (r *slowReader) Read(ctx context.Context, f func(state.Querier) error) error {
	r.reads.Add(1)
	time.Sleep(time.Second)
	return r.Reader.Read(ctx, f)
}

// At the end of a talk, every guest's home page requests the archive just after the state has changed.
func TestGuestsShareOneList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg) })
		apply := func(c state.Command) {
			_, err := db.Propose(t.Context(), c)
			assert.NoError(t, err)
		}
		apply(catalogtest.User(1, "ada"))
		apply(catalogtest.Video(1, "talk", 1))
		reader := &slowReader{Reader: db}
		store := New(reader)

		// The first guest leaves before the reply.
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		var guests sync.WaitGroup
		guests.Go(func() { _, _ = store.List(impatient, Filter{}) })
		synctest.Wait()
		for range 20 {
			guests.Go(func() {
				if all, err := store.List(t.Context(), Filter{}); err != nil || len(all) != 1 {
					t.Errorf("got %d collections, want 1: %v", len(all), err)
				}
			})
		}
		guests.Wait()
		if n := reader.reads.Load(); n != 1 {
			t.Errorf("the videos were read %d times, want once", n)
		}

		if all, err := store.List(t.Context(), Filter{MutedAccounts: []string{"ada"}}); err != nil || len(all) != 0 {
			t.Errorf("a muted account has %d collections: %v", len(all), err)
		}
		apply(catalogtest.SQLCommand{SQL: `UPDATE video SET privacy = 3`})
		if all, err := store.List(t.Context(), Filter{}); err != nil || len(all) != 0 {
			t.Errorf("a private video is in %d collections: %v", len(all), err)
		}
	})
}
