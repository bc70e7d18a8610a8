package app_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// TestHeldTalkAfterRestart restarts a node that has noted an unrecorded talk, but could not store its
// start. The node does not try again, so the next press finds the hold.
//
//shoal:test norace
func TestHeldTalkAfterRestart(t *testing.T) {
	for name, tt := range map[string]struct{ file, path, shows, replays string }{
		"next talk": {
			file: `{"talk": {"id": "secret", "doNotRecord": true}, "after": 100}`,
			path: "/api/v1/shoal/lives/UUID/talks/now", shows: `"now":{"id":"secret"`,
			replays: "private[doors] Talk one[doors one] Talk three[three]",
		},
		"running talk": {
			file: `{"talk": {"id": "one", "doNotRecord": true}, "after": 100}`,
			path: "/api/v1/shoal/lives/UUID/talks/now", shows: `"doNotRecord":true},"next":{"id":"two"`,
			replays: "private[doors] private[doors one] Talk three[three]",
		},
		"full disk": {
			path: "/api/v1/shoal/studio/UUID", shows: "must not be recorded may still be running",
			replays: "private[doors] Talk one[doors one] Talk three[three]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			runRadio(t, func(t *testing.T, node *radio) {
				r := newTalkRoom(node)
				r.say("doors", 3)
				r.press("one")
				r.say("doors", 4)
				r.say("one", 10)
				assert.NoError(r, os.WriteFile(filepath.Join(r.cfg.Data, "unrecorded-talk."+r.uuid), []byte(tt.file), 0o600))
				r.powerCut(time.Second)
				r.source = r.connect(r.key, true)
				r.say("secret", 10)
				if got := r.call("GET", strings.Replace(tt.path, "UUID", r.uuid, 1), "", nil); !strings.Contains(got, tt.shows) {
					t.Errorf("the crew gets %s, want %s", got, tt.shows)
				}
				r.press("three")
				r.say("three", 15)
				r.end()
				r.publishWaiting()
				r.expect(tt.replays)
				if left, _ := filepath.Glob(filepath.Join(r.cfg.Data, "unrecorded-talk.*")); left != nil {
					t.Errorf("%v is left", left)
				}
			})
		})
	}
}

// TestRateLimitSparesDoNotRecord uses up the limits on edits and presses before it withdraws.
func TestRateLimitSparesDoNotRecord(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 3)
		for _, path := range []string{r.api, r.api + "/now"} {
			body := map[string]string{r.api: `{"talks": []}`, r.api + "/now": `{"talk": "unknown"}`}[path]
			status := 0
			for i := 0; i < 100 && status != http.StatusTooManyRequests; i++ {
				status = r.request("PUT", path, "application/json", body).Code
			}
			if status != http.StatusTooManyRequests {
				t.Fatalf("%s has no rate limit: status %d", path, status)
			}
		}
		r.save(1, "secret", "two")
		r.press("two")
	})
}
