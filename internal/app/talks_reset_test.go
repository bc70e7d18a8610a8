package app_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app/apptest"
)

// TestHoldSurvivesReset takes a hold through a new node to a catalog that has published the replay, as
// when a node is reset and joins its cluster again.
func TestHoldSurvivesReset(t *testing.T) {
	const file = "postponed-talks.json"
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
				move := func(from, to string) {
					r.must(os.MkdirAll(to, 0o700))
					copies, _ := filepath.Glob(filepath.Join(from, file+"*"))
					for _, path := range copies {
						r.must(os.Rename(path, filepath.Join(to, filepath.Base(path))))
					}
				}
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
				move(cluster.Data, filepath.Join(reset.Data, tt.dir))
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

				move(filepath.Join(reset.Data, tt.dir), filepath.Join(cluster.Data, tt.dir))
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
