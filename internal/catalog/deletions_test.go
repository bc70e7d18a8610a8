package catalog

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestDeletions(t *testing.T) {
	register := func(reg *state.Registry) {
		Register(reg)
		RegisterDeletions(reg)
	}
	deletionsScript(t, fsmtest.New(t, register))
	fsmtest.CorpusOf(t, "testdata/deletions", *update, register, RegisterDeletions, fsmtest.Script{Name: "deletions-10", Run: deletionsScript})
}

func deletionsScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	check := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	bob := makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
	channel := firstChannel(t, c, "bob").ID
	stream := func(permanent bool) string {
		return makeLive(t, c, NewLive{ChannelID: channel, Name: "Room", SaveReplay: true, Permanent: permanent}).UUID
	}
	wantState := func(what, session string, want RecordingState) {
		t.Helper()
		if got, err := c.RecordingStatus(ctx, session); err != nil || got.State != want {
			t.Errorf("%s: state %v, %v; want %v", what, got.State, err, want)
		}
	}
	wantRecords := func(what, video, want string) {
		t.Helper()
		got, err := state.Get(ctx, s, func(q state.Querier) (string, error) {
			with, err := DeletionTables(ctx, q)
			check(nil, err)
			return state.Value[string](ctx, q, "records", `WITH `+with+` SELECT iif(?1 IN deleted_video, 'deleted', '')
				|| iif(?1 IN (SELECT video FROM freed_recording), 'freed', '')`, video)
		})
		if err != nil || got != want {
			t.Errorf("%s is recorded as %q, %v; want %q", what, got, err, want)
		}
	}

	room := stream(true)
	sessions := []string{begin(t, c, room, s.Now()).UUID, newUUID(), newUUID()}
	var replays []string
	for i, next := range sessions[1:] {
		recording := Recording{Duration: time.Hour, Bytes: 100, HasAudio: true}
		replay, err := c.RollOver(ctx, Rollover{Session: sessions[i], Next: next, Segment: uint64(i + 1), At: s.Now(), Recording: recording})
		check(nil, err)
		replays = append(replays, replay.UUID)
	}
	awaited := sessions[2]
	check(c.EndSession(ctx, EndSession{UUID: awaited, At: s.Now(), Error: "no disk"}))
	check(nil, c.DropRecording(ctx, replays[0], "the disk was nearly full"))
	wantRecords("a freed replay", replays[0], "freed")
	wantState("a freed replay", sessions[0], RecordingDiscarded)
	check(c.DeleteVideo(ctx, replays[1]))
	check(nil, c.DropRecording(ctx, replays[1], "too late"))
	wantRecords("a deleted replay", replays[1], "deleted")

	check(c.DeleteVideo(ctx, room))
	wantState("a deleted replay of a deleted room", sessions[1], RecordingDiscarded)
	check(nil, c.EachTrackedSession(ctx, func(session string) {
		if session == sessions[1] {
			t.Error("the awaited broadcast would be erased as a part of the deleted one before it")
		}
	}))
	if v := recoverSession(t, c, awaited); v == nil || v.Privacy != Private {
		t.Errorf("the awaited replay of a deleted room became %+v, want a private video", v)
	}

	concert := stream(false)
	session := endWithoutMedia(t, c, concert)
	check(c.DeleteVideo(ctx, concert))
	wantState("a one-time stream, which is its own replay", session, RecordingDiscarded)

	room = stream(true)
	session = endWithoutMedia(t, c, room)
	check(c.DeleteUser(ctx, bob.ID))
	wantState("a deleted user's broadcast", session, RecordingDiscarded)
	wantRecords("a deleted user's stream", room, "deleted")
}
