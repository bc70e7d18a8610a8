package hls

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
)

// index is a hub with a stream of which only the index is here.
type index struct {
	*live.Hub
	asked  []string
	answer func(context.Context, m3u8.Name) ([]byte, error)
}

func (i *index) Fetch(ctx context.Context, _ media.LiveID, n m3u8.Name) ([]byte, error) {
	i.asked = append(i.asked, n.String())
	return i.answer(ctx, n)
}

func indexOf(t *testing.T, f *feed) *index {
	t.Helper()
	hub := live.NewHub(live.DefaultConfig())
	n := f.s.Snapshot()
	for k := range n.Renditions {
		for i, g := range n.Renditions[k].Segments {
			bare := *g
			bare.Parts = nil
			for _, p := range g.Parts {
				q := *p
				q.Chunks = nil
				bare.Parts = append(bare.Parts, &q)
			}
			n.Renditions[k].Segments[i] = &bare
		}
	}
	if err := hub.Open(liveID, media.Position{}).Seed(n); err != nil {
		t.Fatal(err)
	}
	return &index{Hub: hub}
}

// TestAbsent asks for bytes that are on another node: the playlists are the same, parts and segments are fetched.
func TestAbsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := started(t)
		whole := newServer(t, f)
		hub := indexOf(t, f)
		cfg := DefaultConfig()
		cfg.MaxHeld = 1
		s, err := New(hub, nil, nil, cfg, prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		hub.answer = func(_ context.Context, n m3u8.Name) ([]byte, error) {
			return get(whole, base+n.String()).Body.Bytes(), nil
		}
		for _, file := range []string{
			"master.m3u8", "main.m3u8", "audio.m3u8", "main-7-init0.mp4", "main-7-2.mp4", "audio-7-2.mp4", "main-7-2.3.mp4", "audio-7-2.0.mp4",
		} {
			x, y := get(whole, base+file), get(s, base+file)
			if x.Code != http.StatusOK || y.Code != x.Code || !bytes.Equal(x.Body.Bytes(), y.Body.Bytes()) ||
				x.Header().Get("Content-Type") != y.Header().Get("Content-Type") || x.Header().Get("Cache-Control") != y.Header().Get("Cache-Control") {
				t.Errorf("%s: %d %v, want %d %v", file, y.Code, y.Header(), x.Code, x.Header())
			}
		}
		if len(hub.asked) != 4 {
			t.Errorf("fetched %v", hub.asked)
		}

		hub.answer = func(context.Context, m3u8.Name) ([]byte, error) { return nil, errors.New("nobody has it") }
		if got := get(s, base+"main-7-2.mp4"); got.Code != http.StatusServiceUnavailable || got.Header().Get("Retry-After") != "1" {
			t.Errorf("what cannot be had: %d %s", got.Code, got.Body)
		}
		hub.answer = func(ctx context.Context, _ m3u8.Name) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		h := hold(t.Context(), s, "main-7-2.mp4")
		if !h.waits() {
			t.Fatal("it does not wait")
		}
		if got := get(s, base+"main-7-2.3.mp4"); got.Code != http.StatusServiceUnavailable || s.heldRequests.Load() != 1 {
			t.Errorf("one more than may wait: %d", got.Code)
		}
		time.Sleep(HoldFor)
		if h.waits() || h.w.Code != http.StatusServiceUnavailable || h.took != HoldFor {
			t.Errorf("got %d after %v", h.w.Code, h.took)
		}
		h = hold(t.Context(), s, "main-7-2.mp4")
		if !h.waits() {
			t.Fatal("it does not wait")
		}
		s.Close()
		if h.waits() || h.w.Code != http.StatusServiceUnavailable {
			t.Errorf("at the end: %d", h.w.Code)
		}
		if s.heldRequests.Load() != 0 {
			t.Errorf("%d are held", s.heldRequests.Load())
		}
	})
}

// TestAbsentInTheArchive lets the archive answer for a segment that no node gives.
func TestAbsentInTheArchive(t *testing.T) {
	f := started(t)
	hub := indexOf(t, f)
	hub.answer = func(context.Context, m3u8.Name) ([]byte, error) { return nil, errors.New("nobody has it") }
	archive := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	s, err := New(hub, nil, archive, DefaultConfig(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]int{"main-7-2.mp4": http.StatusTeapot, "main-7-2.3.mp4": http.StatusServiceUnavailable} {
		if got := get(s, base+file).Code; got != want {
			t.Errorf("%s: %d, want %d", file, got, want)
		}
	}
}
