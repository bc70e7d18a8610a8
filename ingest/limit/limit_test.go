package limit

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/testkit/assert"
)

type recorder struct {
	ingest.Session
	rejection string
	departure broadcast.DisconnectReason
}

func (*recorder) Packet(ingest.Packet) error           { return nil }
func (r *recorder) Reject(v vitals.Rejection)          { r.rejection = v.Code }
func (r *recorder) Close(d broadcast.DisconnectReason) { r.departure = d }

func newLimiter(cfg Config) *Limiter {
	return New("test", cfg, func(_ context.Context, r broadcast.Request) (ingest.Session, error) {
		if r.Key != "key" {
			return nil, broadcast.ErrUnknownKey
		}
		return &recorder{}, nil
	}, slog.New(slog.DiscardHandler), nil)
}

type client struct {
	*Peer
	closed atomic.Bool
}

func connect(t *testing.T, l *Limiter, host byte, want error) *client {
	t.Helper()
	c := &client{}
	var err error
	c.Peer, err = l.Admit(netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, host}), 1), func() { c.closed.Store(true) })
	if !errors.Is(err, want) {
		t.Fatalf("Admit from host %d: got %v, want %v", host, err, want)
	}
	return c
}

func TestConnectionLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.MaxConnections, cfg.MaxPending, cfg.MaxPendingPerAddress = 4, 2, 1
		l := newLimiter(cfg)
		first, player := connect(t, l, 1, nil), connect(t, l, 2, nil)
		connect(t, l, 1, ErrTooMany)
		connect(t, l, 3, ErrTooMany)
		player.Authenticated()
		silent := connect(t, l, 3, nil)

		time.Sleep(evictAfter)
		connect(t, l, 1, nil).Authenticated()
		if !first.closed.Load() || silent.closed.Load() {
			t.Error("a new connection must replace the oldest one from its own address")
		}
		connect(t, l, 4, ErrTooMany)
		first.Release()
		first.Release()
		connect(t, l, 4, nil)
		connect(t, l, 5, ErrTooMany)

		time.Sleep(cfg.PublishTimeout)
		if !silent.closed.Load() || player.closed.Load() {
			t.Error("the publish timeout must close only unauthenticated connections")
		}
	})
}

func TestWrongKeysDelayTheirAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(DefaultConfig())
		attempt := func(host byte, key string, want error, delay time.Duration) {
			t.Helper()
			c, start := connect(t, l, host, nil), time.Now()
			defer c.Release()
			if _, err := c.Open(t.Context(), broadcast.Request{Key: key}); !errors.Is(err, want) || time.Since(start) != delay {
				t.Fatalf("got %v after %v, want %v after %v", err, time.Since(start), want, delay)
			}
		}
		for range wrongKeyBurst {
			attempt(1, "guess", broadcast.ErrUnknownKey, 0)
		}
		attempt(1, "guess", broadcast.ErrUnknownKey, wrongKeyDelay)
		attempt(1, "key", nil, wrongKeyDelay)
		attempt(2, " key\n", nil, 0)
	})
}

func TestSessionLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		c := connect(t, newLimiter(cfg), 1, nil)
		s, err := c.Open(t.Context(), broadcast.Request{Key: "key"})
		assert.NoError(t, err)
		second := ingest.Packet{Data: make([]byte, cfg.MaxBitRate/8)}
		for range 60 {
			time.Sleep(time.Second)
			if err := s.Packet(second); err != nil || c.closed.Load() {
				t.Fatalf("at the limit: error %v, closed %v", err, c.closed.Load())
			}
		}
		time.Sleep(cfg.IdleTimeout + time.Second)
		if !c.closed.Load() {
			t.Error("an idle encoder stayed connected")
		}
		for range 11 {
			err = s.Packet(second)
		}
		s.Close(broadcast.Lost)
		if r := s.Session.(*recorder); !errors.Is(err, broadcast.ErrBitRate) || r.rejection != vitals.RejectedBitRate || r.departure != broadcast.Expelled {
			t.Errorf("above the limit: got %v and %+v", err, r)
		}
	})
}

func TestOnlyEncoderAddressesAreLogged(t *testing.T) {
	var log strings.Builder
	l := newLimiter(DefaultConfig())
	l.log = slog.New(slog.NewTextHandler(&log, nil))
	viewer, encoder := connect(t, l, 1, nil), connect(t, l, 2, nil)
	defer viewer.Release()
	defer encoder.Release()
	viewer.Refuse("malformed", &net.OpError{Op: "read", Addr: net.TCPAddrFromAddrPort(viewer.remote), Err: io.ErrUnexpectedEOF})
	encoder.RefuseEncoder("unknown_key", broadcast.ErrUnknownKey)
	if got := log.String(); strings.Contains(got, "127.0.0.1") || !strings.Contains(got, "unexpected EOF") || !strings.Contains(got, "127.0.0.2") {
		t.Errorf("want both errors and only the encoder's address in the log:\n%s", got)
	}
}

func TestWarningsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l := New("test", DefaultConfig(), nil, slog.New(slog.NewTextHandler(&log, nil)), nil)
		for range 2 {
			for range 100 {
				l.Warn("refused")
			}
			time.Sleep(2 * time.Second)
		}
		if got := log.String(); strings.Count(got, "refused") != logBurst+2 || !strings.Contains(got, "not_logged=80") {
			t.Errorf("want %d lines and a count of the suppressed ones:\n%s", logBurst+2, got)
		}
	})
}
