package vod

import (
	"net/http"
	"testing"

	"shoal/internal/media"
	"shoal/relay/hls"
)

type failingGate struct{}

func (failingGate) Admit(media.LiveID, string) hls.Verdict { return hls.Unavailable }

// Players give up on a 404 but retry a 503.
func TestFailedLookupIsTemporary(t *testing.T) {
	f := newFeed(t).begin().seconds(1)
	replays := newServer(t, f.replay(), f.hub, failingGate{})
	for file, h := range map[string]http.Handler{
		MasterFile(liveID): replays,
		"master.m3u8":      newFront(t, f, replays, failingGate{}),
	} {
		if w := get(h, base+file); w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" {
			t.Errorf("%s: status %d, header %v", file, w.Code, w.Header())
		}
	}
}
