package app_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestVenueWithoutUplink boots a standby while its voter is unreachable, and runs an event on it.
func TestVenueWithoutUplink(t *testing.T) {
	t.Parallel()
	const logIn = `{"username":"root","password":"` + apptest.RootPassword + `"}`
	newClient := func() *http.Client {
		jar, _ := cookiejar.New(nil)
		return &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	}
	cloud := startRolloutNode(t, newClient(), "cloud", nil)
	cloud.cfg.Cluster.Listen = cloud.node.Addr("cluster").String()
	cloud.expect("200", "POST", "/api/v1/shoal/session", logIn, nil)
	var created struct{ Video struct{ UUID string } }
	cloud.expect("200", "POST", "/api/v1/videos/live",
		`{"name":"Concert","channelId":1,"privacy":1,"permanentLive":true,"rehearsal":true,"saveReplay":true,"replaySettings":{"privacy":1}}`, &created)
	uuid := created.Video.UUID
	hall := startRolloutNode(t, newClient(), "hall", nil)
	hall.join(cloud)
	hall.stop()
	cloud.stop()

	start := time.Now()
	hall.start()
	testenv.Within(t, "starting without quorum", time.Since(start), 3*time.Second)
	if time.Since(start) >= 30*time.Second {
		t.Error("the node waited for quorum")
	}
	if res, body := hall.visit("/readyz"); res.StatusCode != http.StatusServiceUnavailable || !strings.Contains(body, "no quorum") {
		t.Errorf("/readyz: got %s: %s", res.Status, body)
	}
	var me shape.Me
	if hall.expect("200", "POST", "/api/v1/shoal/session", logIn, &me); !me.NoQuorum {
		t.Error("the session does not report the lost quorum")
	}
	hall.expect("200", "GET", "/api/v1/oauth-clients/local", "", nil)
	start = time.Now()
	hall.expect("503 unavailable", "PUT", "/api/v1/videos/"+uuid, `{"name":"Concert and recital"}`, nil)
	testenv.Within(t, "rejecting a change", time.Since(start), 2*time.Second)

	studio := "/api/v1/shoal/studio/" + uuid
	awaitStudio := func(what string, holds func(*shape.Studio) bool) (s shape.Studio) {
		t.Helper()
		eventually.NoError(hall.t, what, func() error {
			s = shape.Studio{}
			if got := hall.call("GET", studio, "", &s); got != "200" || !holds(&s) {
				return fmt.Errorf("got %s: state %s, %+v, rehearsal running %v", got, s.State, s.EventSettings, s.RehearsalRunning)
			}
			return nil
		})
		return s
	}
	key := awaitStudio("the studio", func(s *shape.Studio) bool { return s.Rehearsing && s.NoQuorum }).StreamKey
	clip, err := encoder.Demo()
	assert.NoError(hall.t, err)
	publish := func() (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		p := encoder.Publisher{URL: "rtmp://" + hall.node.Addr("rtmp").String() + "/live/" + key, Source: clip.Loop()}
		running.Go(func() { _ = p.Run(ctx) })
		t.Cleanup(running.Wait)
		return func() { cancel(); running.Wait() }
	}
	rehearsing := func(s *shape.Studio) bool { return s.Rehearsing && s.RehearsalRunning }
	live := func(s *shape.Studio) bool { return s.State == "live" && !s.RehearsalRunning && s.Recording.Seconds > 0 }

	publish()
	playlist := awaitStudio("the rehearsal", rehearsing).Live.LowLatencyURL
	var preview shape.Live
	hall.expect("200", "GET", "/api/v1/shoal/lives/"+uuid+"?preview=true", "", &preview)
	hall.shows(preview.LowLatencyURL, "#EXTM3U")
	if res, _ := hall.visit(playlist); res.StatusCode == http.StatusOK {
		t.Error("the rehearsal is public")
	}
	hall.expect("204", "POST", studio+"/release", "", nil)
	first := awaitStudio("the broadcast", live).Session.Start
	hall.shows(playlist, "#EXTM3U")
	eventually.NoError(hall.t, "the rehearsal's end, which must not wait for offline nodes", func() error {
		journal, err := os.ReadFile(filepath.Join(hall.cfg.Data, "cluster", "broadcasts.json"))
		if err == nil && !strings.Contains(string(journal), `"over":true`) {
			err = fmt.Errorf("got %s", journal)
		} else if strings.Contains(string(journal), "could not be finalized") {
			t.Fatalf("got %s", journal)
		}
		return err
	})
	hall.expect("409 already_live", "DELETE", studio+"/release", "", nil)

	// The login and Go live survive a restart. An encoder that stops returns the stream to rehearsal.
	hall.stop()
	hall.start()
	stop := publish()
	if !awaitStudio("the broadcast to resume", live).Session.Start.Equal(first) {
		t.Error("the restart began another broadcast")
	}
	stop()
	awaitStudio("the end", func(s *shape.Studio) bool { return s.State == "ended" && s.Rehearsing })
	publish()
	awaitStudio("the next rehearsal", rehearsing)
	hall.expect("204", "POST", studio+"/release", "", nil)
	awaitStudio("the next broadcast", live)

	// End stream also works when the encoder has not returned after a restart.
	hall.stop()
	hall.start()
	hall.expect("204", "POST", studio+"/end", "", nil)
	hall.expect("204", "POST", studio+"/release", "", nil)

	cloud.client = hall.client
	cloud.start()
	eventually.NoError(cloud.t, "the changes to be committed", func() error {
		var replays struct{ Total int }
		var s shape.Studio
		got := cloud.call("GET", "/api/v1/users/me/videos?isLive=false", "", &replays) + cloud.call("GET", studio, "", &s)
		if got != "200200" || replays.Total != 2 || s.Rehearsing || s.State == "live" {
			return fmt.Errorf("got %s: %d replays, state %s, %+v", got, replays.Total, s.State, s.EventSettings)
		}
		return nil
	})
	hall.retry("204", "PUT", "/api/v1/videos/"+uuid, `{"name":"Recital"}`, nil)
}
