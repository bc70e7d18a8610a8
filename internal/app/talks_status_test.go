package app_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

func newMonitoredRoom(node *radio) *talkRoom {
	r, done := newTalkRoom(node), make(chan error)
	go func() { done <- r.node.RunMonitors(r.Context()) }()
	r.Cleanup(func() { assert.NoError(r, <-done) })
	return r
}

// expectSummary checks the codes and counts in a video's summary, which must be complete.
func (r *talkRoom) expectSummary(video, want string) {
	r.Helper()
	var summary struct {
		Complete bool
		Problems []struct {
			Code  string
			Count int
		}
	}
	time.Sleep(3 * time.Second) // the last report is saved
	r.call("GET", "/api/v1/shoal/videos/"+video+"/summary", "", &summary)
	if fmt.Sprint(summary.Problems) != want || !summary.Complete {
		r.Errorf("summary: %+v, want a complete one with %s", summary, want)
	}
}

func TestSummaryCoversAllTalks(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		r.say("doors", 3)
		r.press("one")
		r.say("one", 8)
		r.source.Close(broadcast.Lost)
		time.Sleep(time.Second)
		r.source = r.connect(r.key, true)
		r.say("one", 6)
		r.press("")
		r.say("doors", 8)
		r.end()
		replays := r.replays()
		r.expectSummary(r.uuid, "[{source_lost 1}]")
		r.expectSummary(replays[1].UUID, "[{source_lost 1}]")
		r.expectSummary(replays[2].UUID, "[]")

		r.call("DELETE", "/api/v1/videos/"+replays[1].UUID, "", nil)
		if got := r.call("GET", "/api/v1/shoal/videos/"+r.uuid+"/summary", "", nil); !strings.Contains(got, `"complete":false`) {
			t.Errorf("after a replay was deleted with its problems: %s", got)
		}

		r.source = r.connect(r.key, true)
		r.say("doors", 5)
		r.end()
		r.expectSummary(r.uuid, "[]")
	})
}

func TestStudioShowsUnrecordedTalk(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 3)
		for _, talk := range []string{"two", "secret", "three"} {
			r.press(talk)
			r.say(talk, 9)
			var studio struct{ Recording struct{ RewindOnly bool } }
			if r.call("GET", "/api/v1/shoal/studio/"+r.uuid, "", &studio); studio.Recording.RewindOnly != (talk == "secret") {
				t.Errorf("during talk %s: %+v", talk, studio)
			}
		}
	})
}

func TestTalksOverQuota(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		setQuota := func(bytes int64) { r.call("PUT", "/api/v1/users/1", fmt.Sprintf(`{"videoQuota": %d}`, bytes), nil) }
		expectWarnings := func(want bool) {
			t.Helper()
			for _, path := range []string{"/studio", "/problems", "/problems/studio"} {
				if got := r.call("GET", "/api/v1/shoal"+path, "", nil); strings.Contains(got, `"quota_exceeded"`) != want {
					t.Errorf("%s: %s, want a warning = %v", path, got, want)
				}
			}
		}
		setQuota(1)
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 12)
		expectWarnings(true)
		r.press("secret")
		r.say("secret", 9)
		r.expectRewind()
		r.press("two")
		r.say("two", 12)
		r.expectRewind("two")
		setQuota(catalog.Unlimited)
		r.say("two", 3)
		expectWarnings(true) // this talk still gets no replay
		r.press("three")
		r.say("start", 3)
		r.say("three", 14)
		expectWarnings(false)
		r.end()
		r.expectSummary(r.uuid, "[{quota_exceeded 1}]")
		r.expect("private[doors] Talk three[start three]")
	})
}

func TestRetentionRaisesNoAlert(t *testing.T) {
	for name, limit := range map[string]func(*catalog.ReplayLimits){
		"size": func(l *catalog.ReplayLimits) { l.MaxBytes = 1 },
		"age":  func(l *catalog.ReplayLimits) { l.MaxAge = time.Minute },
	} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newMonitoredRoom(node)
				r.say("doors", 5)
				r.end()
				r.expect("private[doors]")
				videos := r.node.RecordingParts().Catalog
				settings, err := videos.Settings(t.Context())
				assert.NoError(r, err)
				limit(&settings.Replays)
				assert.NoError(r, videos.UpdateSettings(t.Context(), settings))
				time.Sleep(4 * time.Minute)
				r.expect("")
				if got := r.call("GET", "/api/v1/shoal/problems", "", nil); strings.Contains(got, r.uuid) {
					t.Errorf("problems: %s", got)
				}
			})
		})
	}
}

// TestDeletedReplayRaisesNoAlert deletes an incomplete replay, and then has a recording really fail.
func TestDeletedReplayRaisesNoAlert(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		r.say("doors", 3)
		r.end()
		videos := r.node.RecordingParts().Catalog
		fail := func(saved *catalog.Recording) *catalog.Video {
			s, err := videos.BeginSession(t.Context(), catalog.NewSession{Video: r.uuid, At: r.now(), MaxLives: 1, MaxUser: 1})
			assert.NoError(r, err)
			replay, err := videos.EndSession(t.Context(), catalog.EndSession{UUID: s.UUID, At: r.now(), Recording: saved, Error: "the recording failed"})
			assert.NoError(r, err)
			return replay
		}
		expectAlert := func(want bool) {
			t.Helper()
			time.Sleep(15 * time.Second)
			if got := r.call("GET", "/api/v1/shoal/problems", "", nil); strings.Contains(got, "recording_failed") != want {
				t.Errorf("problems: %s, want an alert = %v", got, want)
			}
		}
		r.call("DELETE", "/api/v1/videos/"+fail(&catalog.Recording{Duration: time.Second, Bytes: 1}).UUID, "", nil)
		expectAlert(false)
		fail(nil)
		expectAlert(true)
	})
}
