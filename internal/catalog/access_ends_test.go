package catalog

import (
	"math"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestFormerKeys(t *testing.T) {
	s := fsmtest.New(t, func(reg *state.Registry) { Register(reg); RegisterFormerKeys(reg) })
	c, ctx := New(s, s), t.Context()
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, user(t, c, "alice").Name).ID, Name: "Stream"})
	assert.NoError(t, c.RetireKey(ctx, v.UUID))
	wantRefusal(t, "the former key as the current one", second(c.LiveByKey(ctx, v.Live.Key)), ErrNotFound)
	former, err := c.FormerKey(ctx, v.Live.Key)
	assert.NoError(t, err)
	assert.NoError(t, c.ReserveFormerKey(ctx, former.ID, "encoder"))

	assert.NoError(t, c.RetireKey(ctx, v.UUID))
	want := FormerKey{ID: former.ID, Stream: v.UUID, Encoder: "encoder"}
	got, err := c.ReservedFormerKeys(ctx)
	assert.NoError(t, err)
	if len(got) != 1 || got[0] != want {
		t.Errorf("after a second departure: got %v, want %v", got, want)
	}
	assert.NoError(t, second(c.RotateKey(ctx, v.UUID)))
	wantRefusal(t, "the former key after a reset", second(c.FormerKey(ctx, v.Live.Key)), ErrNotFound)
}

func TestReplayOfHiddenStream(t *testing.T) {
	s := fsmtest.New(t, func(reg *state.Registry) { Register(reg); RegisterHiddenVideos(reg) })
	c, ctx := New(s, s), t.Context()
	channel := firstChannel(t, c, makeUser(t, c, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited}).Name)
	for _, permanent := range []bool{false, true} {
		v := makeLive(t, c, NewLive{ChannelID: channel.ID, Name: "Stream", Privacy: Public, SaveReplay: true, Permanent: permanent})
		session := begin(t, c, v.UUID, s.Now())
		assert.NoError(t, c.HideVideo(ctx, v.UUID, Private))
		changePrivacy(t, c, v.UUID, Private)
		replay := endWithRecording(t, c, session, s.Now())
		wantRefusal(t, "publishing the replay", second(c.UpdateVideo(ctx, replay.UUID, VideoChange{Privacy: new(Unlisted)})), ErrHidden)
		assert.NoError(t, c.UnhideVideo(ctx, replay.UUID))
		changePrivacy(t, c, replay.UUID, Public)
	}
}

func endWithRecording(t *testing.T, c *Catalog, s Session, at time.Time) *Video {
	t.Helper()
	recording := Recording{Session: s.UUID, Duration: time.Hour, Bytes: 100, HasAudio: true}
	replay, err := c.EndSession(t.Context(), EndSession{UUID: s.UUID, At: at, ReplayUUID: newUUID(), Recording: &recording})
	assert.NoError(t, err)
	return replay
}

func TestRewindEndsWithoutReplay(t *testing.T) {
	s := fsmtest.New(t, Register)
	c := New(s, s)
	channel := firstChannel(t, c, makeUser(t, c, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited}).Name)
	for name, tt := range map[string]struct {
		stream NewLive
		want   uint64
	}{
		"no replay":          {NewLive{Permanent: true}, math.MaxUint64},
		"one-time":           {NewLive{}, math.MaxUint64},
		"private replay":     {NewLive{Permanent: true, SaveReplay: true, ReplayPrivacy: Private}, math.MaxUint64},
		"replay":             {NewLive{Permanent: true, SaveReplay: true}, 0},
		"becomes its replay": {NewLive{SaveReplay: true}, 0},
	} {
		tt.stream.ChannelID, tt.stream.Name, tt.stream.Privacy = channel.ID, name, Public
		v := makeLive(t, c, tt.stream)
		wantRecorded := func(when string, want uint64) {
			cutoff, err := c.Cutoff(t.Context(), v.UUID)
			assert.NoError(t, err)
			if _, got := cutoff.FirstSegment(); got != want {
				t.Errorf("%s, %s: the recording is served from segment %d, want %d", name, when, got, want)
			}
		}
		session := begin(t, c, v.UUID, s.Now())
		wantRecorded("on the air", 0)
		endWithRecording(t, c, session, s.Now())
		wantRecorded("after the end", tt.want)
	}
}
