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
)

// hashesOf reads the list of a server.
func hashesOf(t *testing.T, s *Server) map[string]string {
	t.Helper()
	w := get(s, base+HashFile)
	list := map[string]string{}
	if err := json.Unmarshal(w.Body.Bytes(), &list); w.Code != http.StatusOK || err != nil || w.Header().Get("Access-Control-Allow-Origin") != "*" {
		t.Fatalf("%d %v: %v\n%s", w.Code, w.Header(), err, w.Body)
	}
	return list
}

// TestHashes holds the list against the bytes of all segments that players are shown, and of those that were.
func TestHashes(t *testing.T) {
	f := started(t)
	s := newServer(t, f)
	shown := map[string]bool{}
	look := func() {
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
	look()
	f.segments(16) // the first are no longer listed
	look()
	f.s.End(f.epoch)
	look()
}

// TestHashesOfWhatIsElsewhere has the bytes come of which no hash was told.
func TestHashesOfWhatIsElsewhere(t *testing.T) {
	f := started(t)
	hub := indexOf(t, f)
	s, err := New(hub, nil, nil, DefaultConfig(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	hub.answer = func(context.Context, m3u8.Name) ([]byte, error) { return nil, errors.New("nobody has it") }
	if w := get(s, base+HashFile); w.Code != http.StatusNotFound {
		t.Errorf("nothing is known: %d", w.Code)
	}
	hub.asked = nil
	other := newFeed(t) // the same again, so that it has not told a hash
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
	if !slices.Equal(hub.asked[:3], []string{"main-7-2.mp4", "main-7-1.mp4", "main-7-0.mp4"}) || s.heldRequests.Load() != 0 {
		t.Errorf("fetched %v", hub.asked)
	}
	if hashesOf(t, s); len(hub.asked) != 6 {
		t.Errorf("fetched again: %v", hub.asked)
	}
}

// TestHashesAreGuarded as the playlists are.
func TestHashesAreGuarded(t *testing.T) {
	s := newGuarded(t, started(t), porter{}, nil, prometheus.NewRegistry())
	if w := get(s, base+HashFile); w.Code != http.StatusForbidden {
		t.Errorf("without a token: %d", w.Code)
	}
	if w := get(s, base+HashFile+"?"+withGood); w.Code != http.StatusOK || w.Header().Get("Cache-Control") != "private, no-store" {
		t.Errorf("with one: %d %v", w.Code, w.Header())
	}
}
