package publishing

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/storage/publishing/remote"
)

func TestReconnect(t *testing.T) {
	ctx := t.Context()
	db := fsmtest.New(t, func(reg *state.Registry) {
		register(reg)
		catalog.RegisterDeletions(reg)
	})
	f := storeFixture{t: t, db: db, store: NewStore(db, db)}
	exec := func(sql string) { f.expect(f.propose(catalogtest.SQLCommand{SQL: sql}), nil) }
	f.expect(f.propose(catalogtest.User(ownerID, "owner")), nil)
	f.expect(f.propose(createDestination), nil)
	for i, video := range []string{"deleted", "restricted", "freed", "unrecorded"} {
		f.expect(f.propose(catalogtest.Video(int64(i+1), video, ownerID)), nil)
		f.expect(f.store.updateCopy(ctx, destinationID, video, func(c *videoCopy) { c.Ref = remote.Ref{ID: video} }), nil)
	}
	f.expect(f.store.Disconnect(ctx, destinationID), nil)

	f.expect(f.store.KeepCopies(ctx, "freed"), nil)
	exec(`UPDATE video SET privacy = 3 WHERE uuid = 'restricted'`)
	exec(`DELETE FROM video WHERE uuid <> 'restricted'`)
	exec(`DELETE FROM deleted_video WHERE uuid <> 'deleted'`) // Shoal 0.5.0 removed "unrecorded"

	connected := &destination{ID: destinationID, User: ownerID}
	f.expect(f.store.resumeCopies(ctx, connected), nil)
	f.expect(update(ctx, f.store, set{Destination: destinationID}, func(d *destination) error {
		*d = *connected
		return nil
	}), nil)
	f.expectStep("deleted", stepRemove)
	f.expectStep("restricted", stepRemove)
	f.expectStep("freed", stepNone)
	f.expectNoCopy("unrecorded")
}
