package rtmp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"shoal/ingest/guard"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
)

func TestConfig(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	err := Config{}.Validate()
	for _, name := range []string{"max_connections", "max_pending", "max_pending_per_address", "publish_timeout", "idle_timeout", "max_bit_rate"} {
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%v does not mention %s", err, name)
		}
	}
	c := DefaultConfig()
	assert.NoError(t, yaml.Unmarshal([]byte("max_connections: 7\nidle_timeout: 30s\nmax_bit_rate: 5000000"), &c))
	if c.MaxConnections != 7 || c.IdleTimeout != 30*time.Second || c.MaxBitRate != 5_000_000 || c.MaxPending != DefaultConfig().MaxPending {
		t.Errorf("got %+v", c)
	}
}

func TestStreamKey(t *testing.T) {
	tests := []struct {
		app, name, key string
		known          bool
	}{
		{"live", "k", "k", true},
		{"live", "k?a=b/c", "k", true},
		{"live?x=/y", "k", "k", true},
		{"/live/", "/k/", "k", true},
		{"live/k", "", "k", true},
		{"live/k", "?a=b", "k", true},
		{"live", "", "", true},
		{"live", "a/b", "", true},
		{"live/a", "b", "", true},
		{"", "live/k", "k", false},
		{"", "k", "", false},
		{"vod", "k", "", false},
		{"live/a/b", "", "", false},
		{"livek", "k", "", false},
	}
	for _, tt := range tests {
		key, ok := streamKey(tt.app, tt.name)
		if key != tt.key || ok != (tt.key != "") {
			t.Errorf("%q, %q: got %q, %v", tt.app, tt.name, key, ok)
		}
		if known := knownApplication(tt.app); known != tt.known {
			t.Errorf("%q is known: %v", tt.app, known)
		}
	}
}

func TestMeter(t *testing.T) {
	start := time.Unix(0, 0)
	at := func(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }
	tests := []struct {
		name string
		rate float64 // input per second, sent every 0.1 s
		want float64 // seconds until the limit is exceeded; 0 for never
	}{
		{"at the rate", 1000, 0},
		{"half of it", 500, 0},
		{"twice", 2000, 10},
		{"a tenth more", 1100, 100},
		{"ten times", 10_000, 1.2},
	}
	for _, tt := range tests {
		m := limit.NewMeter(8000)
		got := 0.0
		for n := 1; n <= 2000 && got == 0; n++ {
			if !m.AllowN(at(float64(n)/10), int(tt.rate/10)) {
				got = float64(n) / 10
			}
		}
		if math.Abs(got-tt.want) > tt.want/20 {
			t.Errorf("%s: exceeded after %v s; want %v", tt.name, got, tt.want)
		}
	}
	m := limit.NewMeter(8000)
	if !m.AllowN(at(0), 10_000) || m.AllowN(at(0), 1) || !m.AllowN(at(1), 1) {
		t.Error("the burst is not exactly 10 s of the rate")
	}
}

func TestTimeoutDuringWrongKeyDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := limit.New("rtmp", limit.DefaultConfig(), newGate().open, slog.New(slog.DiscardHandler), nil)
		peer, err := l.AdmitWithoutTimeout(netip.AddrPort{}, func() {})
		assert.NoError(t, err)
		defer peer.Release()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		guess := func(ctx context.Context) *refusal {
			_, err := peer.Authorize(ctx, broadcast.Request{Key: "guess"})
			return keyRefusal(err)
		}
		var r *refusal
		for range 20 {
			r = guess(ctx)
		}
		// The key was not checked and may be right, so the code must let the encoder retry.
		if r.reason != "unknown_key" || r.code != codeFailed || !strings.Contains(r.description(), "incorrect stream keys") {
			t.Errorf("got reason %q, code %q and description %q", r.reason, r.code, r.description())
		}
		stopping, stop := context.WithCancel(t.Context())
		stop()
		if r := guess(stopping); r.reason != "stopping" {
			t.Errorf("at shutdown: got reason %q", r.reason)
		}
	})
}

func TestReason(t *testing.T) {
	tests := []struct {
		err  error
		want string
	}{
		{nil, ""},
		{io.EOF, ""},
		{errProtocol, ""},
		{&guard.Error{Reason: guard.ReasonIdle}, ""},
		{fmt.Errorf("read: %w", &guard.Error{Reason: guard.ReasonAMF}), "amf"},
		{keyRefusal(broadcast.ErrStopping), "stopping"},
		{keyRefusal(errors.New("x")), "failed"},
		{keyRefusal(fmt.Errorf("publish: %w", &broadcast.Refusal{Reason: "limit", Text: "too many"})), "limit"},
		{packetRefusal(broadcast.ErrExpelled), "superseded"},
		{packetRefusal(fmt.Errorf("cut: %w", broadcast.ErrBitRate)), "live_bit_rate"},
		{packetRefusal(fmt.Errorf("begin: %w", broadcast.ErrTooManyDiscontinuities)), "live_restless"},
	}
	for _, tt := range tests {
		if got := reasonOf(tt.err); got != tt.want {
			t.Errorf("%v: got %q; want %q", tt.err, got, tt.want)
		}
	}
	if d := keyRefusal(errors.New("secret")).description(); strings.Contains(d, "secret") {
		t.Errorf("unauthenticated clients receive %q", d)
	}
}

// TestSharedRegistry checks that another ingest protocol can register the same metrics.
func TestSharedRegistry(t *testing.T) {
	reg := prometheus.NewRegistry()
	limit.NewMetrics("rtmp", reg)
	other := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "shoal_ingest_refused_total", Help: "Connections rejected or closed by the server, by reason.",
	}, []string{"reason"})
	if err := prometheus.WrapRegistererWith(prometheus.Labels{"protocol": "rtsp"}, reg).Register(other); err != nil {
		t.Error(err)
	}
}
