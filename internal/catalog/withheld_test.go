package catalog

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestWithholdReplay(t *testing.T) {
	register := func(reg *state.Registry) { Register(reg); RegisterWithheld(reg) }
	withheldScript(t, fsmtest.New(t, register))
	fsmtest.CorpusOf(t, "testdata/withheld", *update, register, RegisterWithheld, fsmtest.Script{Name: "withheld-8", Run: withheldScript})
}

func withheldScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	owner := makeUser(t, c, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited})
	recording := Recording{Duration: time.Hour, Bytes: 100, HasAudio: true}
	withhold := func(session string) {
		assert.NoError(t, c.WithholdReplay(ctx, session))
	}
	withhold("unknown")
	for _, permanent := range []bool{true, false} {
		v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, owner.Name).ID, Name: "Radio", Privacy: Public, SaveReplay: true, Permanent: permanent})
		session := begin(t, c, v.UUID, s.Now()).UUID
		withhold(session)
		withhold(session)
		_, err := c.UpdateLive(ctx, v.UUID, LiveChange{ReplayPrivacy: new(Unlisted)})
		assert.NoError(t, err)
		for i, want := range []Privacy{Private, Unlisted} {
			r := Rollover{Session: session, Next: newUUID(), Segment: uint64(i + 1), At: s.Now(), Recording: recording}
			if replay, err := c.RollOver(ctx, r); err != nil || replay.Privacy != want {
				t.Fatalf("replay %d = %+v, %v; want privacy %d", i, replay, err, want)
			}
			session = r.Next
		}
		withhold(session)
		if replay, err := c.EndSession(ctx, EndSession{UUID: session, At: s.Now(), Recording: &recording}); err != nil || replay.Privacy != Private {
			t.Errorf("last replay = %+v, %v; want it private", replay, err)
		}
	}
}
