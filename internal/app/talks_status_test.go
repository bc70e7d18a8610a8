package app_test

import (
	"cmp"
	"fmt"
	"slices"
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

func (r *talkRoom) setQuota(bytes int64) {
	r.call("PUT", "/api/v1/users/1", fmt.Sprintf(`{"videoQuota": %d}`, bytes), nil)
}

// expectQuotaProblem checks which problem with the quota is shown, if any.
func (r *talkRoom) expectQuotaProblem(want string) {
	r.Helper()
	for _, path := range []string{"/studio", "/problems", "/problems/studio"} {
		got := r.call("GET", "/api/v1/shoal"+path, "", nil)
		for _, code := range []string{"quota_low", "quota_exceeded"} {
			if strings.Contains(got, `"`+code+`"`) != (code == want) {
				r.Errorf("%s: %s, want the problem %q", path, got, want)
			}
		}
	}
}

func TestQuotaRunsOutDuringTalk(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 8)
		r.expectQuotaProblem("")
		r.setQuota(1)
		r.say("one", 8)
		r.expectQuotaProblem("quota_low")
		r.press("two")
		r.say("one", 3)
		r.say("two", 12)
		r.expectQuotaProblem("quota_low")
		r.press("secret")
		r.say("secret", 9)
		r.end()
		var contents []string
		for _, v := range r.replays() {
			contents = append(contents, titlesIn(r.original(v))...)
		}
		if got := slices.Compact(contents); !slices.Equal(got, []string{"doors", "one", "two"}) {
			t.Errorf("the replays have %v", got)
		}
	})
}

// A quota of 0 has always been used up, so talks get no day of grace.
func TestTalksOverQuota(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		r.setQuota(0)
		r.say("doors", 3)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 12)
		r.expectQuotaProblem("quota_exceeded")
		r.press("secret")
		r.say("secret", 9)
		r.expectRewind()
		r.press("two")
		r.say("two", 12)
		r.expectRewind("two")
		r.setQuota(catalog.Unlimited)
		r.say("rest", 8)
		r.expectQuotaProblem("")
		r.end()
		r.expectSummary(r.uuid, "[{quota_low 1} {quota_exceeded 1}]")
		replays := r.replays()
		if got := titlesIn(r.original(replays[len(replays)-1])); len(replays) != 2 || !slices.Equal(got, []string{"two", "rest"}) {
			t.Errorf("the last of the replays %+v has %v, want the whole talk", replays, got)
		}
	})
}

// TestBreakMakesRoom has a punctual crew, and a quota that runs out in the last talk.
//
//shoal:test norace
func TestBreakMakesRoom(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newMonitoredRoom(node)
		entry := func(id, fields string, from, to time.Duration) string {
			at := func(d time.Duration) string { return r.now().Add(d * time.Second).Format(time.RFC3339) }
			return fmt.Sprintf(`{"id": %q, %s, "start": %q, "end": %q}`, id, fields, at(from), at(to))
		}
		r.call("PUT", r.api, fmt.Sprintf(`{"revision": 1, "talks": [%s, %s, %s]}`, entry("one", `"title": "Talk one"`, 6, 36),
			entry("coffee", `"title": "Coffee break", "doNotRecord": true`, 36, 66), entry("two", `"title": "Talk two"`, 66, 96)), nil)
		r.say("doors", 6)
		for _, talk := range []string{"one", "", "two"} {
			r.press(talk)
			r.say(cmp.Or(talk, "coffee"), 30)
		}
		r.setQuota(1)
		r.say("two", 120)
		if got := r.call("GET", "/api/v1/shoal/problems", "", nil); !strings.Contains(got, "spare_time_at_risk") || len(r.replays()) != 3 {
			t.Fatalf("problems: %s, replays: %+v; want a warning before any deletion", got, r.replays())
		}
		r.say("two", 600)
		r.end()
		if got := r.replays(); len(got) != 2 || got[0].Name != "Talk one" || got[1].Name != "Talk two" {
			t.Errorf("replays: %+v, want only the talks", got)
		}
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
				r.source.Close(broadcast.CleanStop)
				r.uuid, r.key = r.newStream("Camera", false) // without a program, whose replays get a warning
				r.source = r.connect(r.key, true)
				r.say("doors", 5)
				r.end()
				videos := r.node.RecordingParts().Catalog
				settings, err := videos.Settings(t.Context())
				assert.NoError(r, err)
				expectReplays := func(want bool) {
					t.Helper()
					if bytes, _, err := videos.ReplayUsage(t.Context()); (bytes > 0) != want {
						t.Fatalf("replays take %d bytes, %v; want any = %v", bytes, err, want)
					}
				}
				expectReplays(true)
				limit(&settings.Replays)
				assert.NoError(r, videos.UpdateSettings(t.Context(), settings))
				time.Sleep(4 * time.Minute)
				expectReplays(false)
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
