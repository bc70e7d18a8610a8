package app_test

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/relay/volunteer"
)

var viewerFaults = []fault{
	{check: "viewers", name: "uplink budget is used up", reason: "viewers_refused", arrange: refusedGuests(true)},
	{check: "capacity", name: "uplink budget is used up", reason: "node_full", arrange: refusedGuests(false)},
	{check: "delivery", name: "second server is switched off", reason: "delivery_failed", arrange: stoppedServer},
	{check: "relays", name: "relay is switched off", reason: "relay_lost", arrange: stoppedRelay},
}

// keepDoing calls f every second until the test ends.
func (s *checkSite) keepDoing(f func()) {
	var running sync.WaitGroup
	running.Go(func() {
		for range retry.Poll(s.Context(), time.Second) {
			f()
		}
	})
	s.Cleanup(running.Wait)
}

// refusedGuests has one guest watch and another keep arriving, until the budget fits neither.
func refusedGuests(isAboutStream bool) func(*checkSite) scene {
	return func(s *checkSite) scene {
		stream, guest := s.onAir(), s.guest()
		s.keepDoing(func() {
			_ = guest.call("POST", "/../videos/"+stream+"/views", `{"currentTime":1,"sessionId":"watching"}`, nil)
			_ = s.get(hlsPath+stream+"/master.m3u8", "")
		})
		scene := scene{
			breakIt: func() { s.must("PUT", "/settings/uplink", `{"bitRate":100000}`, nil) },
			repair:  func() { s.must("DELETE", "/settings/uplink", "", nil) },
		}
		if isAboutStream {
			scene.stream = stream
		}
		return scene
	}
}

func stoppedServer(s *checkSite) scene {
	second := startRolloutNode(s.T, http.DefaultClient, "second", nil)
	second.cfg.Cluster.Listen = foreign.FreeAddress(s.T)
	second.join(&rolloutNode{cfg: s.cfg})
	stream := s.onAir()
	eventually.True(s, "the second server's result", func() bool { return len(s.resultsOf("delivery")) > 0 })
	return scene{stream: stream, breakIt: func() { second.stop() }, repair: second.start}
}

func stoppedRelay(s *checkSite) scene {
	invitation := s.field("invitation", "POST", "/relays", `{"name":"Library"}`)
	options := app.RelayOptions{
		Version:  "test",
		Log:      slog.New(slog.NewTextHandler(s.Output(), nil)),
		Settings: volunteer.RelaySettings{Invitation: invitation, UploadLimit: 10_000_000},
	}
	cfg := apptest.Config(s.T, "--http", foreign.FreeAddress(s.T))
	var stop func()
	start := func() {
		relay, err := app.NewRelay(s.Context(), cfg, options)
		assert.NoError(s, err)
		ctx, cancel := context.WithCancel(s.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = relay.Run(ctx) })
		stop = func() {
			cancel()
			running.Wait()
		}
		s.Cleanup(stop)
	}
	start()
	stream := s.onAir()
	viewer := &checkSite{grantSite: &grantSite{restoredSite: &restoredSite{adminClient: s.guest()}}}
	viewer.url = "http://" + cfg.HTTP
	s.keepDoing(func() { _ = viewer.get(hlsPath+stream+"/master.m3u8", "") })
	eventually.True(s, "the relay's result", func() bool { return len(s.resultsOf("relays")) > 0 })
	return scene{stream: stream, breakIt: func() { stop() }, repair: start}
}
