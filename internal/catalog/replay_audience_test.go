package catalog

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// TestReplayPrivacy checks that the privacy predicted for a replay is the one that it gets.
func TestReplayPrivacy(t *testing.T) {
	for _, tt := range []struct {
		name           string
		withheld, late bool
		setting        Privacy // chosen during the broadcast, or after its end if late is set
		want           Privacy
	}{
		{name: "follows the setting", setting: Unlisted, want: Unlisted},
		{name: "withheld", withheld: true, setting: Public, want: Private},
		{name: "no passwords", setting: PasswordProtected, want: Private},
		{name: "late", late: true, setting: Public, want: Public},
		{name: "late and withheld", late: true, withheld: true, setting: Public, want: Private},
		{name: "late and restricted", late: true, setting: Unlisted, want: Private},
	} {
		t.Run(tt.name, func(t *testing.T) {
			db := fsmtest.New(t, func(reg *state.Registry) { Register(reg); RegisterWithheld(reg) })
			f, ctx := newOutcomeFixture(t, db, Unlimited), t.Context()
			check := func(when, session string, want Privacy) {
				t.Helper()
				got, err := f.ReplayPrivacy(ctx, f.stream, session)
				if err != nil || got != want {
					t.Errorf("privacy %s = %d, %v; want %d", when, got, err, want)
				}
			}
			check("of the next session", "", Public)

			recording := hourOfAudio
			recording.Session = f.begin()
			if tt.withheld {
				assert.NoError(t, f.WithholdReplay(ctx, recording.Session))
			}
			if tt.late {
				f.end(EndSession{UUID: recording.Session})
			}
			_, err := f.UpdateLive(ctx, f.stream, LiveChange{ReplayPrivacy: &tt.setting})
			assert.NoError(t, err)
			check("before the replay exists", recording.Session, tt.want)

			var replay *Video
			if tt.late {
				replay, err = f.RecoverRecording(ctx, FoundRecording{Recording: recording})
			} else {
				replay, err = f.EndSession(ctx, EndSession{UUID: recording.Session, At: db.Now(), Recording: &recording})
			}
			assert.NoError(t, err)
			if replay.Privacy != tt.want {
				t.Errorf("privacy of the replay = %d, want %d", replay.Privacy, tt.want)
			}
			_, err = f.UpdateVideo(ctx, replay.UUID, VideoChange{Privacy: new(Internal)})
			assert.NoError(t, err)
			check("after an edit", recording.Session, Internal)
		})
	}
}
