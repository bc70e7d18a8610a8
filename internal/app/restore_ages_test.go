package app_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

// TestRestoreErasesNoReplayByDate records a replay, and makes a backup when the clock shows 40 days
// more. It restores that backup beside the old disk, with an age limit of 30 days.
func TestRestoreErasesNoReplayByDate(t *testing.T) {
	t.Parallel()
	const lives = "[{name: radio, key: secret, replay: true}]"
	for name, offset := range map[string]time.Duration{"recorded behind": -40 * day, "backed up ahead": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var clock wrongClock
			s := &station{T: t, cfg: apptest.Config(t, "--lives", lives)}
			boot := func() {
				s.node = apptest.StartWithClock(t, s.cfg, clock.now)
				s.RecordingParts = s.node.RecordingParts()
			}
			limitAge := func(age time.Duration) {
				settings, err := s.Catalog.Settings(t.Context())
				assert.NoError(t, err)
				settings.Replays.MaxAge = age
				assert.NoError(t, s.Catalog.UpdateSettings(t.Context(), settings))
			}
			hasReplay := func() bool {
				s.node.WakeRetention()
				time.Sleep(20 * time.Millisecond)
				all, err := s.Catalog.ReplayDates(t.Context())
				assert.NoError(t, err)
				return len(all) == 1
			}
			clock.set(offset)
			boot()
			s.id = s.cfg.Lives[0].ID()
			s.connect()
			s.send(10 * time.Second)
			s.session.Close(broadcast.CleanStop)
			s.await("the replay", hasReplay)
			s.node.Stop()

			clock.set(offset + 40*day)
			boot()
			limitAge(30 * day)
			var backup []byte
			logInAsRoot(t, s.node).must("GET", stateBackup, "", &backup)
			s.node.Stop()

			oldDisk := filepath.Join(s.cfg.Data, "recordings")
			s.cfg = apptest.Config(t, "--lives", lives)
			assert.NoError(t, os.MkdirAll(s.cfg.Data, 0o700))
			assert.NoError(t, os.Rename(oldDisk, filepath.Join(s.cfg.Data, "recordings")))
			_, err := app.Restore(t.Context(), s.cfg, "test", bytes.NewReader(backup))
			assert.NoError(t, err)
			boot()
			for range 25 {
				if !hasReplay() {
					t.Fatal("the replay was erased after the restore")
				}
			}
			limitAge(time.Second)
			s.await("the replay to expire", func() bool { return !hasReplay() })
		})
	}
}
