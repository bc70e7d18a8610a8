package app_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app/apptest"
)

// moveHolds moves both copies of the postponed talks to another directory.
func (r *talkRoom) moveHolds(from, to string) {
	r.must(os.MkdirAll(to, 0o700))
	copies, _ := filepath.Glob(filepath.Join(from, "postponed-talks.json*"))
	for _, path := range copies {
		r.must(os.Rename(path, filepath.Join(to, filepath.Base(path))))
	}
}

// TestHoldSurvivesReset takes a hold through a new node to a catalog that has published the replay, as
// when a node is reset and joins its cluster again.
func TestHoldSurvivesReset(t *testing.T) {
	for name, tt := range map[string]struct {
		dir       string
		ownStream bool
	}{
		"file is intact":        {},
		"file was damaged":      {dir: "damaged-1"},
		"node has had a stream": {ownStream: true},
	} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newTalkRoom(node)
				run := func() {
					defer r.runTalks()()
					time.Sleep(5 * time.Second)
				}
				r.say("doors", 3)
				r.press("one")
				r.say("doors", 4)
				r.say("one", 6)
				r.postpone("secret")
				r.stop()
				cluster, reset := r.cfg, apptest.Config(t)
				r.moveHolds(cluster.Data, filepath.Join(reset.Data, tt.dir))
				r.start()
				r.source = r.connect(r.key, true)
				r.say("secret", 7)
				r.end()
				replay := r.expect("private[doors] private[doors one secret]")[1].UUID
				r.call("PUT", "/api/v1/videos/"+replay, `{"privacy": 1}`, nil) // as a cluster would that missed the hold
				r.stop()

				r.cfg = reset
				r.start()
				run()
				// Setup alone leaves the catalog pristine, so a join still keeps the recordings.
				clusterToken := r.token
				r.login()
				r.call("PUT", "/api/v1/shoal/setup", `{"instanceName": "Venue"}`, nil)
				if tt.ownStream {
					r.call("POST", "/api/v1/videos/live", `{"name": "Sound check", "channelId": 1, "privacy": 3}`, nil)
				}
				r.token = clusterToken
				run()
				r.stop()

				r.moveHolds(filepath.Join(reset.Data, tt.dir), filepath.Join(cluster.Data, tt.dir))
				discarded := filepath.Join(cluster.Data, "discarded-1")
				r.must(os.Mkdir(discarded, 0o700))
				r.must(os.Rename(filepath.Join(reset.Data, "cluster"), filepath.Join(discarded, "cluster")))
				r.cfg = cluster
				r.start()
				if got := titlesIn(r.fetch(replay, replay+"-master.m3u8")); got != nil {
					t.Errorf("guests get %v before the hold is released", got)
				}
				run()
				r.expect("private[doors] private[doors one secret]")

				// The owner's decision is final.
				r.call("PUT", "/api/v1/videos/"+replay, `{"privacy": 1}`, nil)
				r.powerCut(time.Second)
				run()
				r.expect("private[doors] Talk one[doors one secret]")
			})
		})
	}
}

// TestRescueSurvivesDamage loses the only record of where an unrecorded talk ended.
func TestRescueSurvivesDamage(t *testing.T) {
	for name, ended := range map[string]bool{"broadcast has ended": true, "broadcast is open": false} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newTalkRoom(node)
				r.say("doors", 5)
				r.press("secret")
				r.say("secret", 15)
				r.postpone("three")
				r.source = r.connect(r.key, true)
				r.say("three", 10)
				if ended {
					r.end()
				}
				r.powerCut(time.Second)
				r.moveHolds(r.cfg.Data, filepath.Join(r.cfg.Data, "damaged-1"))
				r.powerCut(time.Second)
				if !ended {
					stop := r.runTalks()
					time.Sleep(5 * time.Second)
					stop()
					r.powerCut(time.Second)
					r.end()
				}
				time.Sleep(70 * time.Second) // the lifecycle has looked at the disk
				defer r.runTalks()()
				v := r.expectRescued("doors", "secret", "three") // the unrecorded talk starts with the segment in progress
				if got := titlesIn(r.fetch(v.UUID, v.UUID+"-master.m3u8")); got != nil {
					t.Errorf("guests get %v of the recovered video", got)
				}
			})
		})
	}
}

// TestLostRescueRespectsDeletion loses the rescue of a replay whose recording continues into an
// unrecorded talk.
func TestLostRescueRespectsDeletion(t *testing.T) {
	for name, want := range map[string]int{"replay is kept": 1, "replay is deleted": 0} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newTalkRoom(node)
				r.say("doors", 7)
				r.press("secret")
				r.postpone("three") // before the rollover
				r.source = r.connect(r.key, true)
				r.say("three", 1)
				r.end()
				r.moveHolds(r.cfg.Data, filepath.Join(r.cfg.Data, "damaged-1"))
				r.powerCut(time.Second)
				if want == 0 {
					r.call("DELETE", "/api/v1/videos/"+r.replays()[0].UUID, "", nil)
				}
				defer r.runTalks()()
				time.Sleep(70 * time.Second)
				if videos, err := r.node.RecordingParts().Catalog.RecoveredVideos(t.Context()); err != nil || len(videos) != want {
					t.Errorf("recovered videos = %v, %v; want %d", videos, err, want)
				}
			})
		})
	}
}
