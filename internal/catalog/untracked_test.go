package catalog

import (
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestPromotionDuringUpgrade(t *testing.T) {
	for name, release := range map[string]struct{ commands, schema int }{
		"format 1": {state.CommandSetFirstRelease, 9},
		"format 2": {state.CommandSetSecondRelease, 13},
		"format 3": {state.CommandSet030, 14},
	} {
		t.Run(name, func(t *testing.T) {
			s := fsmtest.NewAt(t, Register, state.Versions{Commands: release.commands, Schemas: map[string]int{"catalog": release.schema}})
			c, ctx := New(s, s), t.Context()
			makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
			stream := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "root").ID, Name: "Stream", Privacy: Public, Permanent: true, SaveReplay: true})
			session := begin(t, c, stream.UUID, s.Now()).UUID
			unwanted := begin(t, c, makeLive(t, c, NewLive{ChannelID: stream.Channel.ID, Name: "Unwanted", SaveReplay: true}).UUID, s.Now())
			bob := makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: Unlimited, DailyQuota: Unlimited})
			oneTime := begin(t, c, makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "bob").ID, Name: "Event", SaveReplay: true}).UUID, s.Now())
			assert.NoError(t, c.EndPromotedSessions(ctx, s.Now(), nil))
			if got, err := c.DeleteVideo(ctx, unwanted.Video); err != nil || !slices.Equal(got, []string{unwanted.UUID}) {
				t.Errorf("recordings of a deleted stream = %v, %v; want %s", got, err, unwanted.UUID)
			}
			if v, err := c.Video(ctx, oneTime.Video); err != nil || (v.State == WaitingForLive) != (release.commands >= state.CommandSetEmptySessions) {
				t.Errorf("state of a one-time stream = %v, %v; want it waiting from command set 3 on", v.State, err)
			}
			if got, err := c.DeleteUser(ctx, bob.ID); err != nil || !slices.Equal(got.Recordings, []string{oneTime.UUID}) {
				t.Errorf("recordings of a deleted user = %v, %v; want %s", got.Recordings, err, oneTime.UUID)
			}
			wantUntracked := func(when string) {
				t.Helper()
				if got, err := c.RecordingStatus(ctx, session); err != nil || got.State != RecordingAwaited || !got.Untracked {
					t.Fatalf("%s: status = %+v, %v; want it awaited and untracked", when, got, err)
				}
			}
			wantUntracked("before the migration")
			for _, raise := range s.Machine().SchemaBehind() {
				_, err := s.Propose(ctx, raise)
				assert.NoError(t, err)
			}
			wantUntracked("after the migration")
			if v := recoverSession(t, c, session); v.Privacy != Private {
				t.Errorf("privacy of the replay = %v, want private", v.Privacy)
			}
		})
	}
}
