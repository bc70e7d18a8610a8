package offline

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// A board without its line deletes a replay by itself to make room, and then saves the running session.
func TestBoardMakesRoomInQuota(t *testing.T) {
	v := newEventOn(t, fsmtest.New(t, func(reg *state.Registry) { registerEvent(reg); catalog.RegisterQuotas(reg) }), true)
	ctx := t.Context()
	_, err := v.majority.UpdateUser(ctx, v.user.ID, catalog.UserChange{Quota: new(int64(10))})
	assert.NoError(t, err)
	first := v.beginOn(v.Catalog)
	replay, second := v.rollOver(first, "Doors")
	if video, err := v.Video(ctx, replay); video.ID < catalog.FirstProvisionalID {
		t.Fatalf("replay = %+v, %v; want a provisional one", video, err)
	}
	_, err = v.DeleteVideo(Essential(ctx), replay)
	assert.NoError(t, err)
	assert.NoError(t, v.ResumeSaving(ctx, second, v.db.Now()))
	v.finish(second, "Keynote")
	v.reconnectWith("deleted, public 10", first, second)
}
