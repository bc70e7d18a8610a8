package socket

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
	"shoal/tracker/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testCluster is a set of nodes, one of which hosts the swarm.
type testCluster struct {
	t     *testing.T
	home  atomic.Pointer[string]
	mode  atomic.Uint32
	nodes map[string]*Server
	urls  map[string]string
	stop  func() // ends the last node

	private sync.Map // by video
}

func newTestCluster(t *testing.T, names ...string) *testCluster {
	t.Helper()
	s := &testCluster{t: t, nodes: map[string]*Server{}, urls: map[string]string{}}
	s.home.Store(&names[0])
	s.mode.Store(uint32(On))
	for _, name := range names {
		srv, err := New(Options{
			Self: name, Mode: func() Mode { return Mode(s.mode.Load()) }, Home: func() string { return *s.home.Load() }, Network: pipeNetwork{s, name},
			Metrics: prometheus.NewRegistry(), Videos: s,
		})
		assert.NoError(t, err)
		s.nodes[name] = srv
		h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if at := r.Header.Get("From"); at != "" {
				r.RemoteAddr = at + ":1"
			}
			srv.ServeHTTP(w, r)
		}))
		s.urls[name] = "ws" + strings.TrimPrefix(h.URL, "http")
		ctx, stop := context.WithCancel(context.Background())
		var run sync.WaitGroup
		run.Go(func() { _ = srv.Run(ctx) })
		s.stop = sync.OnceFunc(func() { stop(); run.Wait(); h.Close() })
		t.Cleanup(s.stop)
	}
	return s
}

// pipeNetwork connects the nodes of a testCluster.
type pipeNetwork struct {
	s    *testCluster
	self string
}

func (w pipeNetwork) Open(_ context.Context, node, _ string) (net.Conn, error) {
	local, remote := net.Pipe()
	go w.s.nodes[node].Handle(w.self, remote)
	return local, nil
}

// player simulates a browser's tracker client.
type player struct {
	t    *testing.T
	conn *websocket.Conn
	name string
}

func (s *testCluster) join(node, name string, header http.Header) *player {
	s.t.Helper()
	conn, resp, err := websocket.DefaultDialer.DialContext(s.t.Context(), s.urls[node], header)
	assert.NoError(s.t, err)
	resp.Body.Close()
	s.t.Cleanup(func() { conn.Close() })
	return &player{s.t, conn, name}
}

func (p *player) send(format string, args ...any) {
	p.t.Helper()
	text := fmt.Sprintf(`{"action":"announce","info_hash":"swarm678901234567890","peer_id":"%-20s"`+format+`}`, append([]any{p.name}, args...)...)
	assert.NoError(p.t, p.conn.WriteMessage(websocket.TextMessage, []byte(text)))
}

const offer = `,"offers":[{"offer_id":"offer678901234567890","offer":{"type":"offer","sdp":"%s"}}]`

type trackerMessage struct {
	Peer     string `json:"peer_id"`
	Interval int
	Failure  string `json:"failure reason"`
	Offer    *struct{ SDP string }
	Answer   *struct{ SDP string }
}

func (p *player) receive() (h trackerMessage) {
	p.t.Helper()
	_ = p.conn.SetReadDeadline(time.Now().Add(30 * time.Second))
	_, text, err := p.conn.ReadMessage()
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	if err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
	return h
}

// exchangeOffer exchanges an offer and an answer between two players.
func (s *testCluster) exchangeOffer(x, y *player) {
	s.t.Helper()
	x.send("")
	if h := x.receive(); h.Interval == 0 {
		s.t.Fatalf("%s received %+v", x.name, h)
	}
	y.send(offer, "from "+y.name)
	if h := y.receive(); h.Interval == 0 {
		s.t.Fatalf("%s received %+v", y.name, h)
	}
	h := x.receive()
	if h.Offer == nil || h.Offer.SDP != "from "+y.name {
		s.t.Fatalf("%s received %+v", x.name, h)
	}
	x.send(`,"to_peer_id":"%s","offer_id":"offer678901234567890","answer":{"type":"answer","sdp":"from %s"}`, h.Peer, x.name)
	if h := y.receive(); h.Answer == nil || h.Answer.SDP != "from "+x.name {
		s.t.Fatalf("%s received %+v", y.name, h)
	}
}

// TestViewersMeet covers viewers on one node, on the swarm's node and another, and on two other
// nodes, and again after the swarm's node is lost.
func TestViewersMeet(t *testing.T) {
	s := newTestCluster(t, "a", "b", "c")
	for i, nodes := range []string{"aa", "ab", "bc"} {
		x, y := s.join(nodes[:1], fmt.Sprint("x", i), nil), s.join(nodes[1:], fmt.Sprint("y", i), nil)
		s.exchangeOffer(x, y)
		if i == 2 {
			other := "b"
			s.home.Store(&other)
			s.exchangeOffer(x, y)
		}
		x.send(`,"event":"stopped"`)
		y.send(`,"event":"stopped"`)
		s.awaitNoPeers() // the next offer could otherwise go to one of these two
	}
}

// awaitNoPeers waits until the swarms are empty. The tracker does not answer a "stopped" event.
func (s *testCluster) awaitNoPeers() {
	s.t.Helper()
	host := s.nodes[*s.home.Load()]
	eventually := assert.Poller{Timeout: 30 * time.Second, Interval: time.Millisecond}
	eventually.NoError(s.t, "the swarms are empty", func() error {
		host.swarmsMu.Lock()
		defer host.swarmsMu.Unlock()
		if _, peers := host.swarms.Len(); peers > 0 {
			return fmt.Errorf("%d peers remain after they have stopped", peers)
		}
		return nil
	})
}

func TestSharingPolicy(t *testing.T) {
	s := newTestCluster(t, "a")
	s.mode.Store(uint32(Local))
	near := s.join("a", "near", http.Header{"From": {"10.0.0.5"}})
	near.send("")
	near.receive()
	for i, from := range []http.Header{{"From": {"10.0.0.6"}, "X-Forwarded-For": {"10.0.0.6"}}, {"From": {"203.0.113.5"}}, nil} {
		p := s.join("a", fmt.Sprint("far", i), from)
		p.send(offer, "from far")
		p.receive()
	}
	third := s.join("a", "third", http.Header{"From": {"10.0.0.6"}, "Origin": {"https://tube.example"}})
	third.send(offer, "from near")
	if h := near.receive(); h.Offer == nil || h.Offer.SDP != "from near" {
		t.Errorf("received %+v", h)
	}
	near.send(`,"offers":1`)
	if h := near.receive(); h.Failure == "" {
		t.Errorf("reply to an invalid message: %+v", h)
	}
	if err := near.conn.WriteMessage(websocket.TextMessage, make([]byte, 70<<10)); err == nil {
		if _, _, err := near.conn.ReadMessage(); err == nil {
			t.Error("a long message does not end the connection")
		}
	}
	s.mode.Store(uint32(Off))
	if _, resp, err := websocket.DefaultDialer.DialContext(t.Context(), s.urls["a"], nil); err == nil || resp.StatusCode != http.StatusNotFound {
		t.Errorf("a tracker that is off: %v", err)
	}
	get, err := http.Get("http" + strings.TrimPrefix(s.urls["a"], "ws"))
	if err != nil || get.StatusCode != http.StatusNotFound {
		t.Errorf("got %v, %v", get, err)
	}
	get.Body.Close()
}

// dialRaw connects a player that uses little memory and waits for the reply to its announce. If the
// player is refused, dialRaw returns the status.
func dialRaw(t *testing.T, at string, i int) (_ net.Conn, status int) {
	t.Helper()
	c, err := net.Dial("tcp", at)
	assert.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n")
	r := bufio.NewReaderSize(c, 512)
	resp, err := http.ReadResponse(r, nil)
	assert.NoError(t, err)
	if resp.StatusCode != http.StatusSwitchingProtocols {
		c.Close()
		return nil, resp.StatusCode
	}
	text := fmt.Sprintf(`{"action":"announce","info_hash":"%-20d","peer_id":"%-20d"}`, i/20, i)
	_, err = c.Write(append([]byte{0x81, 0x80 | byte(len(text)), 0, 0, 0, 0}, text...))
	assert.NoError(t, err)
	_, err = r.ReadByte()
	assert.NoError(t, err)
	return c, resp.StatusCode
}

func memoryInUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapInuse + m.StackInuse
}

// TestConnectionLimit checks that excess players are refused, and limits the memory per player.
func TestConnectionLimit(t *testing.T) {
	s := newTestCluster(t, "a")
	at := strings.TrimPrefix(s.urls["a"], "ws://")
	before, refused := memoryInUse(), 0
	var last net.Conn
	players := testenv.Scale(maxSockets+20, 10_000)
	for i := range players {
		c, status := dialRaw(t, at, i)
		switch {
		case status == http.StatusServiceUnavailable:
			refused++
		case c == nil:
			t.Fatalf("status %d", status)
		default:
			last = c
		}
	}
	if refused != players-maxSockets {
		t.Errorf("%d are refused", refused)
	}
	perPlayer := (memoryInUse() - before) / maxSockets
	t.Logf("%d bytes per player, including the client side", perPlayer)
	if perPlayer > 16<<10 {
		t.Errorf("a player uses %d bytes", perPlayer)
	}
	last.Close()
	for range 1000 { // until the server notices
		if c, _ := dialRaw(t, at, 0); c != nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Error("a disconnected player's slot was not released")
}

// TestQueueLimits checks the memory that players who read nothing can occupy, alone and together.
func TestQueueLimits(t *testing.T) {
	srv := newTestCluster(t, "a").nodes["a"]
	message := make([]byte, wire.MaxMessage)
	total := 0
	for range 200 {
		c := &client{server: srv, writing: true} // its writer is blocked
		for range 2 * maxClientQueue {
			c.send(message)
		}
		if len(c.queue) > maxClientQueue {
			t.Fatalf("%d messages are queued for one player, want at most %d", len(c.queue), maxClientQueue)
		}
		total += len(c.queue) * len(message)
	}
	if total != maxQueuedBytes {
		t.Errorf("%d bytes are queued, want %d", total, maxQueuedBytes)
	}
}

// TestRateLimit checks that messages beyond the burst are delayed but still answered.
func TestRateLimit(t *testing.T) {
	p := newTestCluster(t, "a").join("a", "x", nil)
	began := time.Now()
	for range (burstBytes+bytesPerSecond)/minMessageCost + 1 {
		p.send("")
		p.receive()
	}
	if took := time.Since(began); took < time.Second {
		t.Errorf("the burst plus one second's allowance took only %v", took)
	}
}

// TestFlood checks that players who flood the tracker and read nothing do not stop others from
// connecting.
func TestFlood(t *testing.T) {
	s := newTestCluster(t, "a")
	at, before := strings.TrimPrefix(s.urls["a"], "ws://"), memoryInUse()
	one := fmt.Sprintf(`{"offer_id":"offer678901234567890","offer":{"type":"offer","sdp":"%s"}}`, strings.Repeat("a", 6000))
	conns := make([]net.Conn, testenv.Scale(8, 200))
	for i := range conns {
		conns[i], _ = dialRaw(t, at, i)
	}
	var floods sync.WaitGroup
	for i, c := range conns {
		text := fmt.Sprintf(`{"action":"announce","info_hash":"%-20d","peer_id":"%-20d","offers":[%s]}`, i%testenv.Scale(1, 4), i, strings.TrimSuffix(strings.Repeat(one+",", wire.MaxOffers), ","))
		message := append([]byte{0x81, 0x80 | 127, 0, 0, 0, 0, 0, 0, byte(len(text) >> 8), byte(len(text)), 0, 0, 0, 0}, text...)
		floods.Go(func() {
			for err := error(nil); err == nil; {
				_, err = c.Write(message)
			}
		})
	}
	x, y := s.join("a", "x", nil), s.join("a", "y", nil)
	for range 10 {
		s.exchangeOffer(x, y)
	}
	if grown := int64(memoryInUse() - before); grown > 64<<20 {
		t.Errorf("memory grew by %d MB", grown>>20)
	} else {
		t.Logf("memory grew by %d MB", grown>>20)
	}
	s.stop()
	floods.Wait()
	srv := s.nodes["a"]
	if n, m := srv.queueBudget.used.Load(), srv.largeMessageBudget.used.Load(); n != 0 || m != 0 {
		t.Errorf("%d and %d bytes were leaked", n, m)
	}
}
