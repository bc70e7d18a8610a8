package app_test

import (
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/golden"
)

// allFeatures turns on clustering, HTTPS, HTTP/3 and federation.
var allFeatures = []string{
	"--cluster.listen", "127.0.0.1:0", "--https", "127.0.0.1:0", "--http3", "--tls.local-ca", "--tls.hosts", "127.0.0.1",
	"--public-url", "https://127.0.0.1:8443", "--federation.private", "127.0.0.0/8", "--webrtc", "127.0.0.1:0",
	"--webtransport", "127.0.0.1:0", "--icecast", "127.0.0.1:0",
	"--rtsp", "127.0.0.1:0", "--srt", "127.0.0.1:0", "--rtmps", "127.0.0.1:0",
}

func status(t *testing.T, url string) int {
	t.Helper()
	res, err := http.Get(url)
	assert.NoError(t, err)
	defer res.Body.Close()
	return res.StatusCode
}

func TestNodeWithAllFeatures(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	n := apptest.Start(t, apptest.Config(t, allFeatures...))
	defer n.Stop()
	golden.AppendOnly(t, "routes.golden", n.Patterns())
	want := []string{"rtsp", "whip", "srt", "icecast", "rtmps", "rtmp", "running broadcasts", "bucket setting", "radio listeners", "titles", "captions", "moq", "webtransport", "http3", "https", "http", "search index", "federation", "webhooks", "API tokens", "talks during an upgrade", "postponed talks", "reviews", "unrecorded talks", "languages", "safety delays", "audience history", "alerts", "stream findings", "heartbeat", "checks", "publishing", "partial replays", "stream monitor", "dead air", "episodes from archives", "play log", "presenters", "edge disk cache", "relays", "mesh", "tracker", "whep", "revocation", "restrictions", "backups", "account keys", "hall check", "pulled streams", "line meter", "recordings disk"}
	if got := n.StopOrder(); !slices.Equal(got, want) {
		t.Errorf("stop order is %q, want %q", got, want)
	}
	if n.Addr("http3").String() != n.Addr("cluster").String() {
		t.Errorf("HTTP/3 listens on %v, want the cluster's socket %v", n.Addr("http3"), n.Addr("cluster"))
	}
	for _, path := range []string{"/metrics", "/ca.pem", "/api/v1/config", "/feeds/videos.xml", "/.well-known/nodeinfo"} {
		if got := status(t, n.URL+path); got != http.StatusOK {
			t.Errorf("GET %s: status %d", path, got)
		}
	}
}

func TestStandaloneNode(t *testing.T) {
	cfg := apptest.Config(t)
	n := apptest.Start(t, cfg)
	for _, name := range []string{"cluster", "https", "http3", "webtransport"} {
		if addr := n.Addr(name); addr != nil {
			t.Errorf("%s listens on %v without being configured", name, addr)
		}
	}
	for path, want := range map[string]int{
		"/feeds/videos.xml":     http.StatusOK,
		"/.well-known/nodeinfo": http.StatusNotFound,
		"/cluster/link":         http.StatusNotFound,
	} {
		if got := status(t, n.URL+path); got != want {
			t.Errorf("GET %s: status %d, want %d", path, got, want)
		}
	}
	n.Stop()
	apptest.Start(t, cfg) // fails if the data directory is still locked
}

func TestFailedStartReleasesEverything(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	cfg := apptest.Config(t, allFeatures...)
	cfg.RootPassword = ""
	// A file in place of the uploads directory fails the last step of New.
	obstacle := filepath.Join(cfg.Data, "uploads")
	assert.NoError(t, os.WriteFile(obstacle, nil, 0o600))
	var password string
	o := app.Options{Log: slog.New(slog.DiscardHandler), OnRootCreated: func(addr net.Addr, generated string) {
		cfg.HTTP, password = addr.String(), generated
	}}
	if _, err := app.New(t.Context(), cfg, o); err == nil || password == "" {
		t.Fatalf("got error %v and root password %q, want both", err, password)
	}
	assert.NoError(t, os.Remove(obstacle))
	n, err := app.New(t.Context(), cfg, o)
	if err != nil {
		t.Fatalf("second start with the same port and data directory: %v", err)
	}
	n.Close()
}
