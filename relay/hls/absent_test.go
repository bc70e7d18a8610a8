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
	"shoal/internal/testkit/assert"
)

// indexOnlyHub has a stream's index but not its media.
type indexOnlyHub struct {
	*live.Hub
	fetched []string
	answer  func(context.Context, m3u8.Name) ([]byte, error)
}

func (i *indexOnlyHub) Fetch(ctx context.Context, _ media.LiveID, n m3u8.Name) ([]byte, error) {
	i.fetched = append(i.fetched, n.String())
	return i.answer(ctx, n)
}

func indexOf(t *testing.T, f *feed) *indexOnlyHub {
	t.Helper()
	hub := live.NewHub(live.DefaultConfig())
	n := f.s.Snapshot()
	for k := range n.Renditions {
		for i, g := range n.Renditions[k].Segments {
			stripped := *g
			stripped.Parts = nil
			for _, p := range g.Parts {
				q := *p
				q.Chunks = nil
				stripped.Parts = append(stripped.Parts, &q)
			}
			n.Renditions[k].Segments[i] = &stripped
		}
	}
	assert.NoError(t, hub.Open(liveID, media.Position{}).Seed(n))
	return &indexOnlyHub{Hub: hub}
}

// TestAbsentMediaIsFetched checks that media on another node is listed as usual and fetched on
// demand.
func TestAbsentMediaIsFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startedFeed(t)
		whole := newServer(t, f)
		hub := indexOf(t, f)
		cfg := DefaultConfig()
		cfg.MaxHeld = 1
		s, err := New(hub, nil, nil, cfg, prometheus.NewRegistry())
		assert.NoError(t, err)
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
		if len(hub.fetched) != 4 {
			t.Errorf("fetched %v", hub.fetched)
		}

		hub.answer = func(context.Context, m3u8.Name) ([]byte, error) { return nil, errors.New("nobody has it") }
		if got := get(s, base+"main-7-2.mp4"); got.Code != http.StatusServiceUnavailable || got.Header().Get("Retry-After") != "1" {
			t.Errorf("unavailable media: %d %s", got.Code, got.Body)
		}
		hub.answer = func(ctx context.Context, _ m3u8.Name) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		h := hold(t.Context(), s, "main-7-2.mp4")
		if !h.pending() {
			t.Fatal("the request is not held")
		}
		if got := get(s, base+"main-7-2.3.mp4"); got.Code != http.StatusServiceUnavailable || s.heldRequests.Load() != 1 {
			t.Errorf("over the held request limit: %d", got.Code)
		}
		time.Sleep(HoldFor)
		if h.pending() || h.w.Code != http.StatusServiceUnavailable || h.took != HoldFor {
			t.Errorf("got %d after %v", h.w.Code, h.took)
		}
		h = hold(t.Context(), s, "main-7-2.mp4")
		if !h.pending() {
			t.Fatal("the request is not held")
		}
		s.Close()
		if h.pending() || h.w.Code != http.StatusServiceUnavailable {
			t.Errorf("at shutdown: %d", h.w.Code)
		}
		if s.heldRequests.Load() != 0 {
			t.Errorf("%d are held", s.heldRequests.Load())
		}
	})
}

// TestAbsentMediaFallsBackToArchive covers a segment that no node provides.
func TestAbsentMediaFallsBackToArchive(t *testing.T) {
	f := startedFeed(t)
	hub := indexOf(t, f)
	hub.answer = func(context.Context, m3u8.Name) ([]byte, error) { return nil, errors.New("nobody has it") }
	archive := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	s, err := New(hub, nil, archive, DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	for file, want := range map[string]int{"main-7-2.mp4": http.StatusTeapot, "main-7-2.3.mp4": http.StatusServiceUnavailable} {
		if got := get(s, base+file).Code; got != want {
			t.Errorf("%s: %d, want %d", file, got, want)
		}
	}
}
