package catalog

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

func TestEmptyBroadcast(t *testing.T) { emptyBroadcastScript(t, fsmtest.New(t, Register)) }

func emptyBroadcastScript(t *testing.T, s *fsmtest.State) {
	c := New(s, s)
	channel := firstChannel(t, c, user(t, c, "alice").Name)
	v := makeLive(t, c, NewLive{ChannelID: channel.ID, Name: "Stream"})
	end := func(session Session, empty bool, want VideoState) {
		t.Helper()
		_, err := c.EndSession(t.Context(), EndSession{UUID: session.UUID, At: s.Now(), Empty: empty})
		assert.NoError(t, err)
		if got := video(t, c, v.UUID); got.State != want || got.Live.Key != v.Live.Key {
			t.Fatalf("state %v, key %q; want %v, %q", got.State, got.Live.Key, want, v.Live.Key)
		}
	}
	first := begin(t, c, v.UUID, s.Now())
	end(first, true, WaitingForLive)
	end(begin(t, c, v.UUID, s.Now()), false, LiveEnded)
	end(first, true, LiveEnded) // a retry does not reopen the stream
}
