package catalog

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestUnconfirmedVideos(t *testing.T) {
	register := func(reg *state.Registry) { Register(reg); RegisterWithheld(reg); RegisterUnconfirmed(reg) }
	unconfirmedScript(t, fsmtest.New(t, register))
	script := fsmtest.Script{Name: "unconfirmed", Run: unconfirmedScript}
	fsmtest.CorpusOf(t, "testdata/unconfirmed", *update, register, RegisterUnconfirmed, script)
}

func unconfirmedScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	owner := makeUser(t, c, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited})
	create := func() string {
		stream := NewLive{Name: "Hall", Privacy: Public, SaveReplay: true, Permanent: true}
		stream.ChannelID = firstChannel(t, c, owner.Name).ID
		uuid := makeLive(t, c, stream).UUID
		_, err := c.UpdateLive(ctx, uuid, LiveChange{ReplayPrivacy: new(Public)})
		assert.NoError(t, err)
		return uuid
	}
	renamed, keptPrivate, deleted := create(), create(), create()
	expect := func(video string, privacy Privacy, wantWithdrawn bool) {
		t.Helper()
		v, err := c.Video(ctx, video)
		assert.NoError(t, IgnoreNotFound(err))
		withdrawn, err := c.Withdrawn(ctx, video)
		assert.NoError(t, err)
		if v.Privacy != privacy || withdrawn != wantWithdrawn {
			t.Errorf("privacy %d, withdrawn from other sites %v; want %d, %v", v.Privacy, withdrawn, privacy, wantWithdrawn)
		}
	}
	newsBefore, err := c.News(ctx, 0, 10)
	assert.NoError(t, err)

	assert.NoError(t, c.HideUnconfirmed(ctx))
	expect(renamed, Private, false)
	if news, err := c.News(ctx, 0, 10); !slices.Equal(news, newsBefore) {
		t.Errorf("the change log is %v (error %v), want %v", news, err, newsBefore)
	}
	session := begin(t, c, renamed, s.Now()).UUID
	replay, err := c.EndSession(ctx, EndSession{
		UUID: session, At: s.Now(), Recording: &Recording{Session: session, Duration: time.Hour, Bytes: 100, HasAudio: true},
	})
	assert.NoError(t, err)

	_, err = c.UpdateVideo(ctx, renamed, VideoChange{Name: new("Main hall")})
	assert.NoError(t, err)
	hidden, err := c.UpdateVideo(ctx, keptPrivate, VideoChange{Privacy: new(Private)})
	assert.NoError(t, err)
	if hidden.ReplayMorePublic() {
		t.Error("the replays of a stream that was kept private are public")
	}
	_, err = c.DeleteVideo(ctx, deleted)
	assert.NoError(t, err)
	assert.NoError(t, c.ConfirmVideos(ctx, []string{renamed, keptPrivate, deleted, replay.UUID}))
	expect(renamed, Public, false)
	expect(keptPrivate, Private, true)
	expect(deleted, 0, true)
	expect(replay.UUID, Private, false)
}
