package hls

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live/m3u8"
	"shoal/internal/testkit/assert"
)

// hashesOf fetches a server's hash list.
func hashesOf(t *testing.T, s *Server) map[string]string {
	t.Helper()
	w := get(s, base+HashFile)
	list := map[string]string{}
	if err := json.Unmarshal(w.Body.Bytes(), &list); w.Code != http.StatusOK || err != nil || w.Header().Get("Access-Control-Allow-Origin") != "*" {
		t.Fatalf("%d %v: %v\n%s", w.Code, w.Header(), err, w.Body)
	}
	return list
}

// TestHashes compares the hash list with all segments that are or were listed.
func TestHashes(t *testing.T) {
	f := startedFeed(t)
	s := newServer(t, f)
	shown := map[string]bool{}
	check := func() {
		t.Helper()
		list := hashesOf(t, s)
		for _, playlist := range []string{"classic-main.m3u8", "classic-audio.m3u8", "main.m3u8"} {
			for line := range strings.SplitSeq(get(s, base+playlist).Body.String(), "\n") {
				if n, ok := m3u8.ParseName(line); ok && n.Sort == m3u8.SegmentFile {
					shown[line] = true
				}
			}
		}
		for file := range shown {
			sum := sha256.Sum256(get(s, base+file).Body.Bytes())
			if list[file] != hex.EncodeToString(sum[:]) {
				t.Errorf("%s has the hash %x, and the list says %q", file, sum, list[file])
			}
		}
	}
	check()
	f.segments(16) // the first are no longer listed
	check()
	f.s.End(f.epoch)
	check()
}

// TestHashesOfAbsentSegments checks that segments with unknown hashes are fetched.
func TestHashesOfAbsentSegments(t *testing.T) {
	f := startedFeed(t)
	hub := indexOf(t, f)
	s, err := New(hub, nil, nil, DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	hub.answer = func(context.Context, m3u8.Name) ([]byte, error) { return nil, errors.New("nobody has it") }
	if w := get(s, base+HashFile); w.Code != http.StatusNotFound {
		t.Errorf("no hashes available: %d", w.Code)
	}
	hub.fetched = nil
	other := newFeed(t) // an identical stream that has not reported any hash
	other.begin(avcC180, true)
	other.segments(3)
	whole := newServer(t, other)
	hub.answer = func(_ context.Context, n m3u8.Name) ([]byte, error) {
		return get(whole, base+n.String()).Body.Bytes(), nil
	}
	got := hashesOf(t, s)
	if want := hashesOf(t, whole); len(got) != 6 || len(want) != 6 || got["main-7-2.mp4"] != want["main-7-2.mp4"] || got["audio-7-0.mp4"] != want["audio-7-0.mp4"] {
		t.Errorf("got %v, want %v", got, want)
	}
	if !slices.Equal(hub.fetched[:3], []string{"main-7-2.mp4", "main-7-1.mp4", "main-7-0.mp4"}) || s.heldRequests.Load() != 0 {
		t.Errorf("fetched %v", hub.fetched)
	}
	if hashesOf(t, s); len(hub.fetched) != 6 {
		t.Errorf("fetched again: %v", hub.fetched)
	}
}

func TestHashesNeedToken(t *testing.T) {
	s := newGatedServer(t, startedFeed(t), tokenGate{}, nil, prometheus.NewRegistry())
	if w := get(s, base+HashFile); w.Code != http.StatusForbidden {
		t.Errorf("without a token: %d", w.Code)
	}
	if w := get(s, base+HashFile+"?"+tokenQuery); w.Code != http.StatusOK || w.Header().Get("Cache-Control") != "private, no-store" {
		t.Errorf("with a token: %d %v", w.Code, w.Header())
	}
}
