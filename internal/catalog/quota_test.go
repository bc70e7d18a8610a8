package catalog

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestResumeSaving(t *testing.T) {
	register := func(reg *state.Registry) { Register(reg); RegisterWithheld(reg); RegisterQuotas(reg) }
	resumeSavingScript(t, fsmtest.New(t, register))
	fsmtest.CorpusOf(t, "testdata/quotas", *update, register, RegisterQuotas, fsmtest.Script{Name: "quotas-12", Run: resumeSavingScript})
}

func resumeSavingScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	owner := makeUser(t, c, NewUser{Name: "alice", Quota: 100, DailyQuota: Unlimited})
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, owner.Name).ID, Name: "Camera", SaveReplay: true, Permanent: true})
	session := begin(t, c, v.UUID, s.Now()).UUID
	rollOver := func(wantReplay bool) {
		t.Helper()
		assert.NoError(t, c.ResumeSaving(ctx, session, s.Now()))
		r := Rollover{Session: session, Next: newUUID(), At: s.Now(), Recording: Recording{Duration: time.Hour, Bytes: 100}}
		if replay, err := c.RollOver(ctx, r); (replay != nil) != wantReplay {
			t.Fatalf("replay = %+v, %v; want one = %v", replay, err, wantReplay)
		}
		session = r.Next
	}
	rollOver(true)
	rollOver(false)
	_, err := c.UpdateUser(ctx, owner.ID, UserChange{Quota: new(int64(101))})
	assert.NoError(t, err)
	rollOver(true)
	rollOver(false)
	assert.NoError(t, c.ResumeSaving(ctx, "unknown", s.Now()))
}
