package app_test

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

//shoal:test norace
func TestStorageLimitDeletesMusicBeforeEpisodes(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		h := newMusicStation(r, "Song")
		var anna struct{ Password string }
		r.call("POST", h.api+"/presenters", `{"name": "Anna"}`, &anna)
		r.skipTo(tuesdayAt(18))
		r.call("PUT", h.api+"/schedule", h.schedule(`"playlist": ""`, ""), nil)
		h.after(3, "schedule/Music/Song")
		source := r.connect(anna.Password, false)
		source.play("Anna", 40*time.Second)
		source.Close(broadcast.Lost)
		time.Sleep(123 * time.Second) // the episode waits for her to return
		h.after(60, "schedule/Music/Song")
		r.call("POST", "/api/v1/shoal/studio/"+h.uuid+"/end", "", nil)
		time.Sleep(5 * time.Second)

		videos := r.node.RecordingParts().Catalog
		setLimit := func(bytes int64) {
			settings, err := videos.Settings(t.Context())
			assert.NoError(r, err)
			settings.Replays.MaxBytes = bytes
			assert.NoError(r, videos.UpdateSettings(t.Context(), settings))
			time.Sleep(70 * time.Second)
		}
		expect := func(wantMusic, wantAlert bool) {
			t.Helper()
			var music struct{ KeptSeconds int }
			r.call("GET", h.api+"/music-replays", "", &music)
			if (music.KeptSeconds >= 60) != wantMusic {
				t.Errorf("%d s of music are kept", music.KeptSeconds)
			}
			problems := r.call("GET", "/api/v1/shoal/problems", "", nil)
			if strings.Contains(problems, "episodes_at_risk") != wantAlert {
				t.Errorf("problems = %s, want an alert: %v", problems, wantAlert)
			}
			if !strings.Contains(r.call("GET", podcastFeed, "", nil), "<title>Jazz - ") {
				t.Fatal("the episode is not in the podcast")
			}
		}
		setLimit(catalog.Unlimited)
		expect(true, false)

		// The episode fits, but not the last minute of music, which is newer.
		episode, err := videos.Video(t.Context(), r.replaysNamed("Jazz")[0].UUID)
		assert.NoError(r, err)
		setLimit(episode.Recordings[0].Bytes * 3 / 2)
		expect(false, false)

		setLimit(1000)
		expect(false, true)
	})
}
