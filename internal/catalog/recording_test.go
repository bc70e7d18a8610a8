package catalog

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

// correctionsScript corrects recordings that turn out to be longer.
func correctionsScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	ch := firstChannel(t, c, "root")
	live := makeLive(t, c, NewLive{UUID: "5b0f3c1e-0000-4000-8000-00000000000a", ChannelID: ch.ID, Name: "Live", Key: "key", SaveReplay: true})
	const session = "5b0f3c1e-0000-4000-8000-00000000000b"
	_, err := c.BeginSession(ctx, NewSession{UUID: session, Video: live.UUID, At: s.Now(), MaxLives: 9, MaxUser: 9})
	assert.NoError(t, err)
	s.Advance(time.Minute)
	_, err = c.EndSession(ctx, EndSession{UUID: session, At: s.Now(), Recording: &Recording{Duration: 20 * time.Second, Bytes: 100, HasVideo: true}})
	assert.NoError(t, err)
	s.Advance(time.Minute)
	better := Recording{Session: session, Duration: 50 * time.Second, Bytes: 300, Width: 640, Height: 360, Rate: 25, HasVideo: true, HasAudio: true}
	for i, want := range []bool{true, false} {
		if changed, err := c.CorrectRecording(ctx, better); err != nil || changed != want {
			t.Errorf("correction %d: %v, %v", i, changed, err)
		}
	}
	shorter := better
	shorter.Duration, shorter.Bytes = 10*time.Second, 50
	if changed, err := c.CorrectRecording(ctx, shorter); err != nil || changed {
		t.Errorf("a shorter one: %v, %v", changed, err)
	}
	unknown := better
	unknown.Session = "5b0f3c1e-0000-4000-8000-00000000000c"
	if changed, err := c.CorrectRecording(ctx, unknown); err != nil || changed {
		t.Errorf("recording without a video: %v, %v", changed, err)
	}
	got, err := c.Recording(ctx, session)
	if err != nil || got != better {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := c.Recording(ctx, unknown.Session); !isNotFound(err) {
		t.Errorf("recording without a video: %v", err)
	}
	v, err := c.Video(ctx, live.UUID)
	if err != nil || v.Duration != better.Duration || len(v.Recordings) != 1 || v.Recordings[0] != better {
		t.Errorf("the video lasts %v, has %+v, %v", v.Duration, v.Recordings, err)
	}
}

func TestCorrectRecording(t *testing.T) { correctionsScript(t, fsmtest.New(t, Register)) }

func TestRecordings(t *testing.T) {
	s := fsmtest.New(t, Register)
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	ch := firstChannel(t, c, "root")
	var want []string
	for n := range 5 {
		live := makeLive(t, c, NewLive{ChannelID: ch.ID, Name: "Live", Key: fmt.Sprint("key", n), SaveReplay: true})
		session := fmt.Sprintf("5b0f3c1e-0000-4000-8000-%012d", n)
		_, err := c.BeginSession(ctx, NewSession{UUID: session, Video: live.UUID, At: s.Now(), MaxLives: 9, MaxUser: 9})
		assert.NoError(t, err)
		_, err = c.EndSession(ctx, EndSession{UUID: session, At: s.Now(), Recording: &Recording{Duration: time.Second, Bytes: 1}})
		assert.NoError(t, err)
		want = append(want, session)
	}
	var got []string
	for after := ""; ; {
		some, err := c.Recordings(ctx, after, 2)
		assert.NoError(t, err)
		if len(some) == 0 {
			break
		}
		for _, r := range some {
			got, after = append(got, r.Session), r.Session
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%v", got)
	}
}
