package talks

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// markBreaks is a script of the corpus.
func markBreaks(t *testing.T, db *fsmtest.State) {
	h := newHall(t, db)
	h.program[0].DoNotRecord = true
	assert.NoError(t, h.Save(t.Context(), 1, 1, h.program))
	for _, isMarked := range []bool{true, false, true} {
		h.program[0].MarkedBreak = isMarked
		assert.NoError(t, h.saveBreaks(t.Context(), Room{ID: 1, UUID: h.stream.UUID}, h.program))
		if got := h.get().Talks[0]; got != h.program[0] {
			t.Errorf("stored %+v, want %+v", got, h.program[0])
		}
	}
}

func TestBreakMarkedOffline(t *testing.T) {
	b, rooms := newBoardAt(t, state.CommandSet070, 1, 2)
	room := rooms[0]
	p, err := b.talks.Get(b.ctx, room.ID)
	assert.NoError(t, err)
	p.Talks[1].DoNotRecord, p.Talks[1].MarkedBreak = true, true
	assert.NoError(t, b.talks.Save(b.ctx, room.ID, p.Revision, p.Talks))
	assert.NoError(t, b.talks.saveBreaks(b.ctx, Room{ID: room.ID, UUID: room.UUID}, p.Talks))
	b.reconnect()
	merged, err := New(b, b).Get(b.ctx, room.ID)
	assert.NoError(t, err)
	if !merged.Talks[1].MarkedBreak {
		t.Errorf("the server has %+v, want a marked break", merged.Talks[1])
	}
}
