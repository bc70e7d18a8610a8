package catalog

import (
	"errors"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

func recoverSession(t *testing.T, c *Catalog, session string) *Video {
	t.Helper()
	v, err := c.RecoverRecording(t.Context(), FoundRecording{Recording: Recording{Session: session, Duration: time.Minute, Bytes: 100}, Node: "a", Start: fsmtest.Epoch})
	assert.NoError(t, err)
	return v
}

// endWithoutMedia runs a broadcast whose recording is unavailable at its end.
func endWithoutMedia(t *testing.T, c *Catalog, stream string) (session string) {
	t.Helper()
	session = begin(t, c, stream, fsmtest.Epoch).UUID
	_, err := c.EndSession(t.Context(), EndSession{UUID: session, At: fsmtest.Epoch.Add(time.Minute), Error: "no disk"})
	assert.NoError(t, err)
	return session
}

func TestLateReplayPrivacy(t *testing.T) {
	c, _ := open(t)
	channel := firstChannel(t, c, user(t, c, "alice").Name).ID
	for name, tc := range map[string]struct {
		stream, replay Privacy
		later          VideoChange
		laterReplay    *Privacy
		want           Privacy
	}{
		"unchanged":                 {stream: Public, want: Public},
		"private replay":            {stream: Public, replay: Private, laterReplay: new(Public), want: Private},
		"public replay":             {stream: Private, replay: Public, want: Public},
		"stream published":          {stream: Unlisted, later: VideoChange{Privacy: new(Public)}, want: Unlisted},
		"stream restricted":         {stream: Public, later: VideoChange{Privacy: new(Internal)}, want: Private},
		"replay setting restricted": {stream: Public, laterReplay: new(Private), want: Private},
		"same password":             {stream: PasswordProtected, want: PasswordProtected},
		"new password":              {stream: PasswordProtected, later: VideoChange{PasswordHashes: &[]string{"new"}}, want: Private},
	} {
		n := NewLive{ChannelID: channel, Name: name, Permanent: true, SaveReplay: true, Privacy: tc.stream, ReplayPrivacy: tc.replay}
		if tc.stream == PasswordProtected {
			n.PasswordHashes = []string{"old"}
		}
		stream := makeLive(t, c, n).UUID
		session := endWithoutMedia(t, c, stream)
		_, err1 := c.UpdateVideo(t.Context(), stream, tc.later)
		_, err2 := c.UpdateLive(t.Context(), stream, LiveChange{ReplayPrivacy: tc.laterReplay})
		assert.NoError(t, errors.Join(err1, err2))
		if got := recoverSession(t, c, session).Privacy; got != tc.want {
			t.Errorf("%s: privacy = %v, want %v", name, got, tc.want)
		}
	}
}

func TestRecoverRecording(t *testing.T) { recoveryScript(t, fsmtest.New(t, Register)) }

func recoveryScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	check := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	wantState := func(what, session string, want RecordingState) {
		t.Helper()
		v := recoverSession(t, c, session)
		if got, err := c.RecordingStatus(ctx, session); err != nil || got.State != want || v != nil {
			t.Errorf("%s: state %v, %v, recovered as %v; want %v and no new video", what, got.State, err, v, want)
		}
	}
	wantUnreviewed := func(want ...string) {
		t.Helper()
		if got, err := c.RecoveredVideos(ctx); err != nil || !slices.Equal(got, want) {
			t.Errorf("RecoveredVideos = %v, %v; want %v", got, err, want)
		}
	}
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	unknown := recoverSession(t, c, newUUID())
	pristine, _ := c.IsPristine(ctx)
	if limited, _, _ := c.ReplayUsage(ctx); unknown.Privacy != Private || unknown.State != Published || limited != 0 || !pristine {
		t.Errorf("unknown recording became %+v; %d bytes count as replays; pristine = %t", unknown, limited, pristine)
	}

	bob := makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
	channel := firstChannel(t, c, "bob").ID
	stream := func(save bool) string {
		return makeLive(t, c, NewLive{ChannelID: channel, Name: "Stream", SaveReplay: save}).UUID
	}
	concert := stream(true)
	late := endWithoutMedia(t, c, concert)
	if v := recoverSession(t, c, late); v.UUID != concert || v.IsLive || v.Privacy != Public {
		t.Errorf("one-time stream became %+v, want a public replay at its own URL", v)
	}
	wantState("recovered twice", late, RecordingSaved)
	check(c.DeleteVideo(ctx, concert))
	wantState("deleted replay", late, RecordingDiscarded)
	wantState("not to be saved", endWithoutMedia(t, c, stream(false)), RecordingDiscarded)

	event := stream(true)
	beforePromotion := begin(t, c, event, s.Now()).UUID
	finished := begin(t, c, stream(true), s.Now())
	check(nil, c.EndPromotedSessions(ctx, s.Now(), []string{finished.UUID}))
	if v, err := c.Video(ctx, finished.Video); err != nil || v.State != LiveEnded {
		t.Errorf("stream that finished before a promotion: state %v, %v; want it ended", v.State, err)
	}
	onAir := begin(t, c, event, s.Now()).UUID
	wantState("on air", onAir, RecordingOpen)
	check(nil, c.EndRestoredSessions(ctx))
	var tracked []string
	check(nil, c.EachTrackedSession(ctx, func(session string) { tracked = append(tracked, session) }))
	if slices.Contains(tracked, beforePromotion) || slices.Contains(tracked, onAir) || !slices.Contains(tracked, late) {
		t.Errorf("tracked sessions = %v, want %s but not %s or %s", tracked, late, beforePromotion, onAir)
	}
	upload := NewUpload{Session: newUUID(), Node: "old card", ChannelID: channel, Name: "Upload"}
	check(c.CreateUpload(ctx, upload))
	restored, uploaded := recoverSession(t, c, onAir), recoverSession(t, c, upload.Session)
	if restored.Privacy != Private || uploaded.Privacy != Private || uploaded.Name != "Upload" {
		t.Errorf("after a restore: %+v and %+v, want both private", restored, uploaded)
	}
	check(c.UpdateVideo(ctx, unknown.UUID, VideoChange{Poster: new(int64(1))}))
	wantUnreviewed(unknown.UUID, restored.UUID, uploaded.UUID)
	check(c.UpdateVideo(ctx, unknown.UUID, VideoChange{Name: new("Renamed")}))
	wantUnreviewed()

	cutAt := func(segment, want uint64) {
		t.Helper()
		check(nil, c.RecoverRollover(ctx, Recording{Session: onAir, Duration: time.Duration(segment) * time.Second}, upload.Session, segment))
		if got, err := c.RecordingStatus(ctx, onAir); err != nil || got.EndSegment != want || got.Recording.Duration != time.Duration(want)*time.Second {
			t.Errorf("after a cut at segment %d: %+v, %v; want the end at %d", segment, got, err, want)
		}
	}
	cutAt(20, 20)
	cutAt(30, 20)
	check(c.UpdateVideo(ctx, uploaded.UUID, VideoChange{Privacy: new(Public)}))
	cutAt(10, 20) // private media must not move into a public video

	awaited := endWithoutMedia(t, c, stream(true))
	check(c.DeleteUser(ctx, bob.ID))
	for _, session := range []string{awaited, onAir, upload.Session} {
		wantState("deleted user", session, RecordingDiscarded)
	}
}
