package hls

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
)

// relayingHub relays streams from another node on demand.
type relayingHub struct {
	feed     *feed
	followed []media.LiveID
	present  bool
}

func (e *relayingHub) Stream(id media.LiveID) (*live.Stream, bool) {
	if !e.present {
		return nil, false
	}
	return e.feed.hub.Stream(id)
}

func (e *relayingHub) Follow(_ context.Context, id media.LiveID) (*live.Stream, error) {
	e.followed = append(e.followed, id)
	if id != liveID {
		return nil, errors.New("nobody feeds it")
	}
	e.present = true
	return e.feed.s, nil
}

func TestRemoteStreamIsFollowed(t *testing.T) {
	f := newFeed(t)
	f.begin(avcC180, true)
	f.segments(2)
	e := &relayingHub{feed: f}
	s, err := New(e, nil, nil, DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	for _, c := range []struct {
		path    string
		status  int
		follows int
	}{
		{Prefix + "00000000-0000-4000-8000-000000000000/main.m3u8", http.StatusNotFound, 1},
		{base + "main.m3u8", http.StatusOK, 2},
		{base + "main.m3u8", http.StatusOK, 2}, // already followed
		{base + "master.m3u8", http.StatusOK, 2},
	} {
		if a := s.Answer(t.Context(), &Request{Method: http.MethodGet, Path: c.path}); a.Status != c.status || len(e.followed) != c.follows {
			t.Errorf("%s: %d, followed %v", c.path, a.Status, e.followed)
		}
	}
}

func TestPrivateStreamIsNotFollowed(t *testing.T) {
	f := newFeed(t)
	e := &relayingHub{feed: f}
	s, err := New(e, closedGate{}, nil, DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	if a := s.Answer(t.Context(), &Request{Method: http.MethodGet, Path: base + "main.m3u8"}); a.Status != http.StatusForbidden || len(e.followed) > 0 {
		t.Errorf("%d, followed %v", a.Status, e.followed)
	}
}

type closedGate struct{}

func (closedGate) Admit(media.LiveID, string) Verdict { return Forbidden }

// cutOffHub cannot reach the ingest node. Like peer.Relay, it gives up after 3 s.
type cutOffHub struct{ *live.Hub }

func (cutOffHub) Follow(ctx context.Context, _ media.LiveID) (*live.Stream, error) {
	return nil, errors.Join(errors.New("no answer"), retry.Sleep(ctx, 3*time.Second))
}

func TestWaitForUnreachableIngestNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(cutOffHub{live.NewHub(live.DefaultConfig())}, publishedGate{}, http.NotFoundHandler(), DefaultConfig(), prometheus.NewRegistry())
		assert.NoError(t, err)
		for _, file := range []string{"master.m3u8", "classic.m3u8", "classic-main.m3u8", "main.m3u8"} {
			for _, query := range []string{"", "rewind=1"} {
				start := time.Now()
				var response httpd.RawResponse
				if !s.AnswerDirect(t.Context(), &httpd.Head{Method: http.MethodGet, Path: base + file, Query: query}, &response) {
					response.Status = get(s, base+file+"?"+query).Code
				}
				if waited := time.Since(start); waited > HoldFor || response.Status != http.StatusNotFound {
					t.Errorf("%s?%s: status %d after %v", file, query, response.Status, waited)
				}
			}
		}
	})
}
