package catalog

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

const compoundLive, compoundUpload = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"

func createWithPosters(t *testing.T, c *Catalog) {
	ctx, poster, original := t.Context(), new(int64(7)), time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)
	u, err := c.CreateUser(ctx, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited})
	assert.NoError(t, err)
	channel, err := c.Channel(ctx, u.Name+"_channel")
	assert.NoError(t, err)
	v, err := c.CreateLive(ctx, NewLive{UUID: compoundLive, Key: "key-" + compoundLive, ChannelID: channel.ID, Name: "Concert", Poster: poster, Original: &original})
	if err != nil || v.Poster != *poster || !v.Original.Equal(original) {
		t.Fatalf("got the stream %+v and error %v", v, err)
	}
	v, err = c.CreateUpload(ctx, NewUpload{UUID: compoundUpload, Session: compoundUpload, Node: "a", Bytes: 1, ChannelID: channel.ID, Name: "Film", Poster: poster})
	if err != nil || v.Poster != *poster {
		t.Fatalf("got the upload %+v and error %v", v, err)
	}
}

func compoundScript(t *testing.T, s *fsmtest.State) {
	c := New(s, s)
	createWithPosters(t, c)
	// The second step is refused, because events are not registered. That must undo the first.
	change := updateLiveV2{updateLive{UUID: compoundLive, Permanent: new(true)}, &updateEvent{UUID: compoundLive, Rehearsal: new(true)}}
	wantRefusal(t, "an event", second(s.Propose(t.Context(), change)), state.ErrNotYet)
	if v, err := c.Video(t.Context(), compoundLive); err != nil || v.Live.Permanent {
		t.Errorf("got %+v and error %v, want the stream unchanged", v.Live, err)
	}
}

func TestCompound(t *testing.T) { compoundScript(t, fsmtest.New(t, Register)) }

// TestCompoundWithOlderNodes is in the external package, because streamconfig imports this one.
const CompoundLive = compoundLive

var CreateWithPosters = createWithPosters
