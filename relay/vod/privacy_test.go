package vod

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/testkit/assert"
	"shoal/relay"
)

// The server remembers a stream's recording so that DVR viewers can play to the end. It must not
// serve that recording after a later broadcast that had no DVR viewers.
func TestRewindOfEarlierBroadcast(t *testing.T) {
	f := newFeed(t)
	library := f.onAir(time.Minute)
	s := newServer(t, library, f.hub, nil)
	want := func(when string, status int) {
		t.Helper()
		if w := get(s, base+"main-7-2.mp4"); w.Code != status {
			t.Errorf("%s: status %d, want %d", when, w.Code, status)
		}
	}
	f.begin().seconds(10)
	want("during the broadcast", http.StatusOK)
	clear(library.lives)
	want("after the broadcast", http.StatusOK)
	f.takeover().seconds(4).end()
	want("after the next broadcast", http.StatusNotFound)
}

// changingGate admits a request, and gives another verdict while its response is being sent.
type changingGate struct {
	calls atomic.Int32
	later relay.Verdict
}

func (g *changingGate) Admit(media.LiveID, string) relay.Verdict {
	if g.calls.Add(1) == 1 {
		return relay.Token
	}
	return g.later
}

func TestAccessEndsDuringDownload(t *testing.T) {
	f := replayOf(t)
	library := f.replay()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for later, finishes := range map[relay.Verdict]bool{relay.Forbidden: false, relay.Unknown: false, relay.Expired: true, relay.Unavailable: true} {
		gate := &changingGate{later: later}
		s := newServer(t, library, f.hub, gate)
		server := httpd.New(httpd.Options{Handler: s, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NoError(t, err)
		done := make(chan error)
		go func() { done <- server.Serve(listener) }()
		// The first is copied, and the second is sent by the kernel.
		for _, file := range []string{liveID + "-180-fragmented.mp4", liveID + "-main-7-0-fragmented.mp4"} {
			gate.calls.Store(0)
			resp, err := client.Get("http://" + listener.Addr().String() + base + file + "?" + tokenQuery)
			if err == nil {
				_, err = io.Copy(io.Discard, resp.Body)
				_ = resp.Body.Close()
			}
			if (err == nil) != finishes {
				t.Errorf("verdict %d during %s: error %v", later, file, err)
			}
		}
		_ = server.Shutdown(t.Context())
		<-done
	}
}
