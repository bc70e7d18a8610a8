package catalog

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestRollOver(t *testing.T) { rolloverScript(t, fsmtest.New(t, Register)) }

func rolloverScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	owner := makeUser(t, c, NewUser{Name: "alice", Quota: 2200, DailyQuota: Unlimited})
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, owner.Name).ID, Name: "Radio", Privacy: Public, SaveReplay: true, ReplayPrivacy: Unlisted})
	first := begin(t, c, v.UUID, s.Now())
	live := video(t, c, v.UUID)
	changes, _ := c.LastNews(ctx)

	current := first.UUID
	for i := range 23 {
		s.Advance(time.Hour)
		r := Rollover{Session: current, Next: newUUID(), Segment: uint64(i + 1), At: s.Now(), Recording: Recording{Duration: time.Hour, Bytes: 100, HasAudio: true}}
		replay, err := c.RollOver(ctx, r)
		assert.NoError(t, err)
		// The quota is used up after 22 replays.
		if (replay != nil) != (i < 22) || replay != nil && (replay.Privacy != Unlisted || replay.Duration != time.Hour || replay.UUID == v.UUID) {
			t.Fatalf("replay %d = %+v", i, replay)
		}
		want := Continuation{current, 100, first.UUID, first.Start, r.Segment}
		if got, err := c.Continuation(ctx, r.Next); err != nil || got != want {
			t.Fatalf("Continuation = %+v, %v; want %+v", got, err, want)
		}
		if i == 0 {
			if again, err := c.RollOver(ctx, r); err != nil || again.UUID != replay.UUID {
				t.Fatalf("repeated rollover = %v, %v", again, err)
			}
			wantRefusal(t, "another successor", second(c.RollOver(ctx, Rollover{Session: current, At: s.Now()})), ErrLiveEnded)
		}
		current = r.Next
	}

	if open, err := c.OpenSessions(ctx); err != nil || len(open) != 1 || open[0].UUID != current {
		t.Errorf("open sessions = %v, %v", open, err)
	}
	after := video(t, c, v.UUID)
	if got, _ := c.LastNews(ctx); got != changes || after.State != Published || !after.Published.Equal(live.Published) {
		t.Errorf("the stream was announced again: last change %d -> %d, %+v", changes, got, after)
	}
	for elapsed, want := range map[time.Duration]int{0: 0, time.Hour: 22} {
		if got, err := c.RolledSessions(ctx, v.UUID, 24*time.Hour, s.Now().Add(elapsed)); err != nil || len(got) != want {
			t.Errorf("RolledSessions after %v more: %d, %v; want %d", elapsed, len(got), err, want)
		}
	}
	_, err := c.UpdateVideo(ctx, v.UUID, VideoChange{Privacy: new(Private)})
	assert.NoError(t, err)
	if got, err := c.WithdrawnBroadcasts(ctx, v.UUID); err != nil || !slices.Contains(got, first.UUID) {
		t.Errorf("the broadcast's post was not withdrawn: %v, %v", got, err)
	}
}

func TestCutoffAfterRollover(t *testing.T) {
	const rolled = 40
	setPrivacy := func(p Privacy) func(*Catalog, string) error {
		return func(c *Catalog, uuid string) error {
			return second(c.UpdateVideo(t.Context(), uuid, VideoChange{Privacy: &p}))
		}
	}
	remove := func(c *Catalog, uuid string) error { return second(c.DeleteVideo(t.Context(), uuid)) }
	for name, tt := range map[string]struct {
		stream, replay     Privacy
		change             func(c *Catalog, replay string) error
		buffered, recorded uint64
	}{
		"unchanged":              {stream: Public},
		"made private":           {Public, InheritPrivacy, setPrivacy(Private), rolled, rolled},
		"made public":            {Internal, InheritPrivacy, setPrivacy(Public), 0, 0},
		"deleted":                {Public, InheritPrivacy, remove, rolled, rolled},
		"private from the start": {Public, Private, nil, 0, rolled},
	} {
		t.Run(name, func(t *testing.T) {
			s := fsmtest.New(t, Register)
			c, ctx := New(s, s), t.Context()
			owner := makeUser(t, c, NewUser{Name: "alice", Quota: Unlimited, DailyQuota: Unlimited})
			v := makeLive(t, c, NewLive{
				ChannelID: firstChannel(t, c, owner.Name).ID, Name: "Radio", Privacy: tt.stream,
				Permanent: true, SaveReplay: true, ReplayPrivacy: tt.replay,
			})
			cutoffAfterChange := func(replay *Video, err error) Cutoff {
				t.Helper()
				if err == nil && tt.change != nil {
					err = tt.change(c, replay.UUID)
				}
				cut, cutErr := c.Cutoff(ctx, v.UUID)
				if err != nil || cutErr != nil {
					t.Fatal(err, cutErr)
				}
				return cut
			}
			recording, epoch := Recording{Duration: time.Minute, Bytes: 100, HasAudio: true}, media.Epoch{N: 1}
			r := Rollover{Session: begin(t, c, v.UUID, s.Now()).UUID, Next: newUUID(), Segment: rolled, At: s.Now(), Recording: recording}
			replay, err := c.RollOver(ctx, r)
			// Memory can reach back over more than one rollover.
			r.Session, r.Next, r.Segment = r.Next, newUUID(), 2*rolled
			if tt.change != nil && err == nil {
				_, err = c.RollOver(ctx, r)
				r.Session = r.Next
			}
			cut := cutoffAfterChange(replay, err)
			if buffered, recorded := cut.FirstSegment(); buffered != tt.buffered || recorded != tt.recorded || !cut.Allows(epoch, false) {
				t.Errorf("while live: %+v, want %d and %d", cut, tt.buffered, tt.recorded)
			}
			cut = cutoffAfterChange(c.EndSession(ctx, EndSession{UUID: r.Session, At: s.Now(), Recording: &recording, Epoch: epoch}))
			if cut.Allows(epoch, true) != (tt.buffered == 0) {
				t.Errorf("after the same change to the last replay: %+v", cut)
			}
		})
	}
}
