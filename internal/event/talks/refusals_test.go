package talks

import (
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// changeDoubts is a script of the corpus.
func changeDoubts(t *testing.T, db *fsmtest.State) {
	h := newHall(t, db)
	refusal := NewRefusal("deleted room", Talk{ID: "x", Title: "Gone", Start: h.program[0].Start})
	doubt := Doubt{Room: h.stream.UUID, Talk: "a", Title: "a", Refusal: refusal.Key}
	settled := Doubt{Room: h.stream.UUID, Talk: "a", Title: "a", Settled: true}
	for _, step := range []struct {
		planned Event
		want    []OpenDoubt
	}{
		{Event{Refusals: []Refusal{refusal}, Doubts: []Doubt{doubt}}, []OpenDoubt{{Talk: "a", Refusal: refusal}}},
		{Event{Refusals: []Refusal{refusal}, Doubts: []Doubt{settled}}, nil},
		{Event{}, nil},
	} {
		stored, err := h.Event(t.Context(), 1)
		assert.NoError(t, err)
		assert.NoError(t, h.UpdateEvent(t.Context(), stored, step.planned))
		got, err := h.OpenDoubts(t.Context(), 1)
		assert.NoError(t, err)
		if !slices.Equal(got, step.want) {
			t.Errorf("open doubts: %+v, want %+v", got, step.want)
		}
	}
}

// TestRefusalMeetsTalkAtMerge has an offline board record two talks. The board has a refusal for the
// first, and the server for the second, each from another room.
func TestRefusalMeetsTalkAtMerge(t *testing.T) {
	b, rooms := newBoardAt(t, state.CommandSet070, 1, 4)
	room := rooms[0]
	for i, store := range []*Store{b.talks, New(b, b)} {
		stored, err := store.Event(b.ctx, room.Channel.ID)
		assert.NoError(t, err)
		planned := Event{Refusals: []Refusal{NewRefusal("other room", room.program[i])}}
		assert.NoError(t, store.RestrictEvent(b.ctx, stored, planned))
	}
	begin := catalog.NewSession{Video: room.UUID, At: b.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited}
	session, err := b.store.BeginSession(b.ctx, begin)
	assert.NoError(t, err)
	room.session = session.UUID
	for i := range room.program {
		b.nextTalk(room, i)
	}
	b.reconnect()
	replays, err := New(b, b).Replays(b.ctx, room.ID)
	assert.NoError(t, err)
	var got []catalog.Privacy
	for _, r := range replays[1:] { // the first is from before the talks
		got = append(got, r.Privacy)
	}
	if want := []catalog.Privacy{catalog.Private, catalog.Private, catalog.Public}; !slices.Equal(got, want) {
		t.Errorf("the replays have the privacy %v, want %v", got, want)
	}
}
