package heartbeat

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBeat(t *testing.T) {
	var received atomic.Int32
	mux := http.NewServeMux()
	mux.HandleFunc("GET /secret", func(http.ResponseWriter, *http.Request) { received.Add(1) })
	mux.Handle("/secret/moved", http.RedirectHandler("/secret", http.StatusFound))
	mux.HandleFunc("/secret/broken", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	monitor := httptest.NewServer(mux)
	defer monitor.Close()
	for _, c := range []struct {
		path     string
		healthy  bool
		state    string
		received int32
	}{
		{"/secret?status=up", true, "sent", 1},
		{"/secret", false, "withheld", 0},
		{"/secret/unknown", true, "failed", 0},
		{"/secret/moved", true, "failed", 0},
		{"/secret/broken", true, "failed", 0},
	} {
		s := Sender{
			Setting: func(context.Context) (*Setting, error) { return &Setting{URL: monitor.URL + c.path}, nil },
			Healthy: func(context.Context) bool { return c.healthy },
		}
		s.beat(t.Context())
		got, n := s.last.Load().status, received.Swap(0)
		if got.State != c.state || n != c.received || strings.Contains(got.Error, "secret") {
			t.Errorf("%+v: got %+v and %d requests", c, got, n)
		}
	}
}

func TestInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int32
		s := Sender{Setting: func(context.Context) (*Setting, error) {
			attempts.Add(1)
			return nil, nil
		}}
		go s.Run(t.Context())
		time.Sleep(59 * time.Second)
		if attempts.Load() != 0 {
			t.Error("a node that has just started sent a heartbeat")
		}
		time.Sleep(time.Hour)
		if n := attempts.Load(); n < 59 || n > 60 {
			t.Errorf("got %d attempts in an hour", n)
		}
	})
}
