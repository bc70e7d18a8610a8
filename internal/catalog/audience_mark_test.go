package catalog

import (
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestCloseEarlierPart(t *testing.T) {
	register := func(reg *state.Registry) { Register(reg); RegisterAudienceMarks(reg) }
	audienceMarkScript(t, fsmtest.New(t, register))
	script := fsmtest.Script{Name: "audience-marks-10", Run: audienceMarkScript}
	fsmtest.CorpusOf(t, "testdata/audience-marks", *update, register, RegisterAudienceMarks, script)
}

func audienceMarkScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	owner := makeUser(t, c, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited})
	recording := Recording{Duration: time.Hour, Bytes: 100, HasAudio: true}
	const mark = 20
	for _, tt := range []struct {
		name             string
		from, to, replay Privacy
		rollovers        []uint64
		want             []Privacy // of each replay
	}{
		{name: "cut at the mark", from: Private, to: Public, rollovers: []uint64{mark}, want: []Privacy{Private, Public}},
		{name: "cut missed", from: Unlisted, to: Public, want: []Privacy{Unlisted}},
		{name: "cut early", from: Internal, to: Public, rollovers: []uint64{mark - 1, mark + 1}, want: []Privacy{Internal, Internal, Public}},
		{name: "password", from: PasswordProtected, to: Public, rollovers: []uint64{mark}, want: []Privacy{PasswordProtected, Public}},
		{name: "no viewer in common", from: PasswordProtected, to: Internal, rollovers: []uint64{mark}, want: []Privacy{Private, Internal}},
		{name: "public replays", from: Private, to: Unlisted, replay: Public, rollovers: []uint64{mark}, want: []Privacy{Private, Public}},
		{name: "private replays", from: Unlisted, to: Public, replay: Private, rollovers: []uint64{mark}, want: []Privacy{Private, Private}},
	} {
		stream := NewLive{ChannelID: firstChannel(t, c, owner.Name).ID, Name: tt.name, Privacy: tt.from, SaveReplay: true, ReplayPrivacy: tt.replay, Permanent: true}
		if tt.from == PasswordProtected {
			stream.PasswordHashes = []string{"hash"}
		}
		v := makeLive(t, c, stream)
		session := begin(t, c, v.UUID, s.Now()).UUID
		assert.NoError(t, c.CloseEarlierPart(ctx, v.UUID, mark))
		assert.NoError(t, second(c.UpdateVideo(ctx, v.UUID, VideoChange{Privacy: &tt.to})))
		var start uint64
		for i, want := range tt.want {
			cutoff, err := c.Cutoff(ctx, v.UUID)
			if buffered, recorded := cutoff.FirstSegment(); err != nil || buffered != mark || recorded < mark {
				t.Errorf("%s: session %d is served from %d and %d (%v)", tt.name, i, buffered, recorded, err)
			}
			if cut, err := c.AudienceCut(ctx, session); err != nil || (cut == mark) != (start < mark) {
				t.Errorf("%s: session %d must be cut at %d (%v)", tt.name, i, cut, err)
			}
			var replay *Video
			if i < len(tt.rollovers) {
				r := Rollover{Session: session, Next: newUUID(), Segment: tt.rollovers[i], At: s.Now(), Recording: recording}
				replay, err = c.RollOver(ctx, r)
				assert.NoError(t, err)
				session, start = r.Next, r.Segment
			} else {
				replay = end(t, c, session, s.Now(), 100)
			}
			if replay.Privacy != want {
				t.Errorf("%s: replay %d has privacy %d, want %d", tt.name, i, replay.Privacy, want)
			}
		}
		next := begin(t, c, v.UUID, s.Now()).UUID
		if cut, err := c.AudienceCut(ctx, next); err != nil || cut != 0 {
			t.Errorf("%s: the next broadcast must be cut at %d (%v)", tt.name, cut, err)
		}
	}
}
