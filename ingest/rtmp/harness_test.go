package rtmp

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

const goodKey = "good-key"

// gate opens sessions for keys that start with goodKey, one per key at a time.
type gate struct {
	mu       sync.Mutex
	sessions []*session
	keys     map[string]*session
	err      error
	opened   chan *session
}

func newGate() *gate {
	return &gate{keys: map[string]*session{}, opened: make(chan *session, 256)}
}

func (g *gate) open(_ context.Context, r broadcast.Request) (Session, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.err != nil:
		return nil, g.err
	case !strings.HasPrefix(r.Key, goodKey):
		return nil, broadcast.ErrUnknownKey
	case g.keys[r.Key] != nil:
		return nil, broadcast.ErrKeyInUse
	}
	s := &session{gate: g, request: r, done: make(chan struct{}), packets: make(chan ingest.Packet, 4096), closed: make(chan struct{})}
	g.keys[r.Key] = s
	g.sessions = append(g.sessions, s)
	g.opened <- s
	return s, nil
}

// session records what it gets.
type session struct {
	gate    *gate
	request broadcast.Request
	done    chan struct{}
	packets chan ingest.Packet // closed when the session is
	closed  chan struct{}      // closed when the session is
	hold    func(ingest.Packet) error

	mu            sync.Mutex
	announcements []ingest.Announcement
	departure     broadcast.DisconnectReason
	bytes, count  int
}

func (s *session) Announce(a ingest.Announcement) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.announcements = append(s.announcements, a)
}

func (s *session) Packet(p ingest.Packet) error {
	s.mu.Lock()
	hold := s.hold
	s.bytes += len(p.Data)
	s.count++
	s.mu.Unlock()
	if hold != nil {
		return hold(p)
	}
	select {
	case s.packets <- p:
	default: // the test is not reading
	}
	return nil
}

func (s *session) Close(d broadcast.DisconnectReason) {
	s.mu.Lock()
	s.departure = d
	s.mu.Unlock()
	s.gate.mu.Lock()
	delete(s.gate.keys, s.request.Key)
	s.gate.mu.Unlock()
	close(s.packets)
	close(s.closed)
}

func (s *session) Done() <-chan struct{} { return s.done }

// next waits for the next packet.
func (s *session) next(t testing.TB) ingest.Packet {
	t.Helper()
	select {
	case p, ok := <-s.packets:
		if !ok {
			t.Fatal("the session is closed")
		}
		return p
	case <-time.After(waitTimeout):
		t.Fatal("timed out waiting for a packet")
	}
	return ingest.Packet{}
}

// expectMedia reads the packets that client.sendMedia sends.
func (s *session) expectMedia(t testing.TB) {
	t.Helper()
	for _, want := range []struct {
		kind   media.Kind
		params bool
		size   int
	}{{media.Audio, true, 0}, {media.Video, true, 0}, {media.Video, false, 204}, {media.Audio, false, 100}} {
		p := s.next(t)
		if p.Kind != want.kind || (p.Codec != nil) != want.params || len(p.Data) != want.size {
			t.Fatalf("got a packet of %v, codec %v, %d bytes; want %v", p.Kind, p.Codec, len(p.Data), want)
		}
	}
}

// waitClosed waits for the session to end and checks the reason.
func (s *session) waitClosed(t testing.TB, want broadcast.DisconnectReason) {
	t.Helper()
	select {
	case <-s.closed:
	case <-time.After(waitTimeout):
		t.Fatal("the session was not closed")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.departure != want {
		t.Fatalf("disconnect reason = %v; want %v", s.departure, want)
	}
}

// harness is a running server.
type harness struct {
	*Server
	gate *gate
	addr net.Addr
	reg  *prometheus.Registry
	log  *logBuffer
}

type logBuffer struct {
	mu sync.Mutex
	strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Builder.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Builder.String()
}

// useBuiltin makes servers use the built-in backend instead of the platform's library.
var useBuiltin bool

func start(t testing.TB, change func(*Config)) *harness { return startAt(t, "127.0.0.1:0", change) }

func startAt(t testing.TB, addr string, change func(*Config)) *harness {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		testenv.Missing(t, "cannot listen on %s: %v", addr, err)
	}
	return serve(t, l, change)
}

func serve(t testing.TB, l net.Listener, change func(*Config)) *harness {
	t.Helper()
	cfg := DefaultConfig()
	if change != nil {
		change(&cfg)
	}
	assert.NoError(t, cfg.Validate())
	h := &harness{gate: newGate(), addr: l.Addr(), reg: prometheus.NewRegistry(), log: &logBuffer{}}
	h.Server = New(cfg, h.gate.open, slog.New(slog.NewTextHandler(h.log, &slog.HandlerOptions{Level: slog.LevelDebug})), h.reg)
	if useBuiltin {
		h.backend = builtinRTMP{}
	}
	served := make(chan error, 1)
	go func() { served <- h.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		if err := h.Shutdown(ctx); err != nil {
			t.Error(err)
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
		if strings.Contains(h.log.String(), goodKey) {
			t.Error("the log has a stream key")
		}
	})
	return h
}

// session waits for the next session to open.
func (h *harness) session(t testing.TB) *session {
	t.Helper()
	select {
	case s := <-h.gate.opened:
		return s
	case <-time.After(waitTimeout):
		t.Fatal("nothing was published")
	}
	return nil
}

// metric sums a metric over all series, or over those with the given label value.
func (h *harness) metric(t testing.TB, name, label string) float64 {
	t.Helper()
	families, err := h.reg.Gather()
	assert.NoError(t, err)
	sum := 0.0
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			match := label == ""
			for _, l := range m.GetLabel() {
				match = match || l.GetValue() == label
			}
			if match {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

var eventually = assert.Poller{Timeout: waitTimeout, Interval: 5 * time.Millisecond}

func (h *harness) waitRefused(t testing.TB, reason string, n float64) {
	t.Helper()
	eventually.True(t, "a refusal for "+reason, func() bool { return h.metric(t, "shoal_ingest_refused_total", reason) == n })
}

// checkPublishWorks publishes as a normal encoder does and stops cleanly.
func (h *harness) checkPublishWorks(t testing.TB) {
	t.Helper()
	c := dial(t, h.addr)
	c.publish(goodKey + "-works")
	s := h.session(t)
	c.sendMedia()
	s.expectMedia(t)
	c.command(0, "FCUnpublish", 4.0, nil, goodKey)
	c.command(0, "deleteStream", 5.0, nil, 1.0)
	s.waitClosed(t, broadcast.CleanStop)
	c.conn.Close()
}
