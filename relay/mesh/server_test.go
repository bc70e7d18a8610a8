package mesh

import (
	"context"
	"errors"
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

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
	"shoal/relay"
	"shoal/relay/mesh/wire"
)

var epoch = media.Epoch{N: 1}

// fixture serves the stream "s", and is its gate.
type fixture struct {
	*Server
	t                      *testing.T
	url                    string
	stream                 *live.Stream
	parts                  uint32
	private, withheld, off atomic.Bool
	asked, unlisted        atomic.Bool
}

func (f *fixture) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return !f.withheld.Load() }

func (f *fixture) Admit(_ media.LiveID, query string) relay.Verdict {
	switch {
	case !f.private.Load():
		return relay.Open
	case query != "":
		return relay.Token
	}
	return relay.Forbidden
}

func (f *fixture) scope() Scope {
	switch {
	case f.off.Load():
		return Nobody
	case f.asked.Load():
		return Asked
	}
	return Everybody
}

func newFixture(t *testing.T, maxPeers int) *fixture {
	hub := live.NewHub(live.DefaultConfig())
	f := &fixture{t: t, stream: hub.Open("s", media.Position{})}
	f.Server = New(Options{
		Source: &relay.Source{Lives: hub, Gate: f}, MaxPeers: maxPeers, Metrics: prometheus.NewRegistry(),
		Scope:    f.scope,
		IsListed: func(media.LiveID) bool { return !f.unlisted.Load() },
		STUN:     func(*http.Request) string { return "" },
	})
	mux := http.NewServeMux()
	mux.Handle(Pattern, f)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Cleanup(f.Close)
	f.url = "ws://" + server.Listener.Addr().String() + Prefix
	assert.NoError(t, f.stream.Begin(&media.Init{Epoch: epoch}))
	f.publish()
	return f
}

func (f *fixture) publish() {
	err := f.stream.Append(&media.Chunk{
		Epoch: epoch, Seq: uint64(f.parts), Part: f.parts, Track: 1, Timescale: 5, Duration: 1, EndsPart: true, Data: []byte("part"),
	})
	f.parts++
	assert.NoError(f.t, err)
}

func (f *fixture) dial(path string) (*websocket.Conn, int) {
	conn, res, err := (&websocket.Dialer{Subprotocols: []string{wire.Subprotocol}}).Dial(f.url+path, nil)
	if res == nil {
		f.t.Fatal(err)
	}
	return conn, res.StatusCode
}

func (f *fixture) join() *websocket.Conn {
	conn, status := f.dial("s/main")
	if conn == nil {
		f.t.Fatalf("join: status %d", status)
	}
	f.t.Cleanup(func() { _ = conn.Close() })
	conn.SetPingHandler(func(string) error { return nil }) // a reply after the node has closed would fail the read
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	if u := f.read(conn); u.Welcome == nil || u.Playlist == nil {
		f.t.Fatalf("first update: %+v", u)
	}
	return conn
}

func (f *fixture) read(conn *websocket.Conn) (u wire.Update) {
	assert.NoError(f.t, conn.ReadJSON(&u))
	return u
}

func (f *fixture) wantClosed(conn *websocket.Conn, reason string) {
	f.t.Helper()
	_, data, err := conn.ReadMessage()
	if string(data) == `{"route":[{},{},{}]}` { // a peer's first route
		_, data, err = conn.ReadMessage()
	}
	if closed, ok := errors.AsType[*websocket.CloseError](err); !ok || !strings.Contains(closed.Text, reason) {
		f.t.Errorf("got %s, %v; want a close frame with %q", data, err, reason)
	}
}

func TestInvalidRequests(t *testing.T) {
	f := newFixture(t, 0)
	for message, reason := range map[string]string{
		`{`: "JSON", `{}`: "no report", `{"report":{"slots":13}}`: "range", `{"report":{"received":-1}}`: "range",
		`{"drop":{"reason":"x"}}`: "reason", `{"report":{},"drop":{}}`: "more than one",
		`{"signal":{"sdp":"v=0\nm=video 9"}}`: "SDP", strings.Repeat(" ", wire.MaxRequest+1): "too large",
		`{"report":{}}`: "too many",
	} {
		conn := f.join()
		for range 10 * requestBurst {
			if conn.WriteMessage(websocket.TextMessage, []byte(message)) != nil || reason != "too many" {
				break
			}
		}
		f.wantClosed(conn, reason)
	}
}

func TestRevocation(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*fixture)
		reason string
		status int
	}{
		"private":  {func(f *fixture) { f.private.Store(true); f.publish() }, "privacy", 403},
		"disabled": {func(f *fixture) { f.off.Store(true) }, "sharing", 403},
		"withheld": {func(f *fixture) { f.withheld.Store(true); f.publish() }, "ended", 404},
		"ended":    {func(f *fixture) { f.stream.End(epoch) }, "ended", 404},
		"shutdown": {func(f *fixture) { f.Close() }, "shutting down", 503},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 0)
			conn := f.join()
			tc.change(f)
			f.wantClosed(conn, tc.reason)
			if _, status := f.dial("s/main?videoFileToken=valid"); status != tc.status {
				t.Errorf("status %d, want %d", status, tc.status)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	f := newFixture(t, 1)
	f.join()
	for path, want := range map[string]int{"s/main": 503, "s/other": 404, "other/main": 404} {
		if _, status := f.dial(path); status != want {
			t.Errorf("%s: status %d, want %d", path, status, want)
		}
	}
}

func TestOneDescriptionPerAssignedLink(t *testing.T) {
	f := newFixture(t, 0)
	parent, child := f.join(), f.join()
	signal := func(n int) {
		_ = parent.WriteJSON(wire.Request{Signal: &wire.Signal{Peer: 2, SDP: fmt.Sprint("v=0\nm=application ", n)}})
	}
	if u := f.read(child); u.Route == nil || u.Route[0].Parent != 0 {
		t.Fatalf("got %+v, want a first route without parents", u)
	}
	signal(1)
	_ = parent.WriteJSON(wire.Request{Report: &wire.Report{Slots: 3}})
	if u := f.read(child); u.Route == nil || u.Route[0].Parent != 1 {
		t.Fatalf("got %+v, want a route", u)
	}
	signal(2)
	signal(3)
	_ = parent.WriteJSON(wire.Request{Report: &wire.Report{}})
	if u := f.read(child); u.Signal == nil || u.Signal.Peer != 1 || !strings.HasSuffix(u.Signal.SDP, "2") {
		t.Fatalf("got %+v, want the second description", u)
	}
	if u := f.read(child); u.Route == nil || u.Route[0].Parent != 0 {
		t.Fatalf("got %+v, want a route without parents", u)
	}
}

func TestAskingEndsEarlierSwarms(t *testing.T) {
	f := newFixture(t, 0)
	notAsked := f.join()
	f.asked.Store(true)
	f.wantClosed(notAsked, "settings changed")
	agreed := f.join()
	f.unlisted.Store(true)
	f.wantClosed(agreed, "settings changed")
}

func TestSilentParentLosesItsChildren(t *testing.T) {
	t.Parallel()
	f := newFixture(t, 0)
	parent, child := f.join(), f.join()
	f.read(child) // the first route
	_ = parent.WriteJSON(wire.Request{Report: &wire.Report{Slots: 3}})
	for _, want := range []wire.PeerID{1, 0} {
		if u := f.read(child); u.Route == nil || u.Route[0].Parent != want {
			t.Fatalf("got %+v, want parent %d", u, want)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.peerCount != 2 {
		t.Errorf("%d peers, want the silent parent to be connected still", f.peerCount)
	}
}

func TestConnectionsLeaveNothingBehind(t *testing.T) {
	f := newFixture(t, 0)
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	// Keeping the swarm alive shows what it retains of peers that have left.
	swarm, err := f.acquire(swarmKey{f.stream, media.Main, Everybody})
	assert.NoError(t, err)
	release := sync.OnceFunc(func() { f.release(swarm) })
	defer release()
	heapAfter := func(connections int) int64 {
		for range connections / 50 {
			var open []*websocket.Conn
			for range 50 {
				conn, status := f.dial("s/main")
				if conn == nil {
					t.Fatalf("join: status %d", status)
				}
				f.read(conn)
				_ = conn.WriteJSON(wire.Request{Report: &wire.Report{Slots: 3}})
				open = append(open, conn)
			}
			for _, conn := range open {
				_ = conn.Close()
			}
		}
		for peers := 0; peers != 1; time.Sleep(time.Millisecond) {
			f.mu.Lock()
			peers = f.peerCount
			f.mu.Unlock()
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before, after := heapAfter(50), heapAfter(testenv.Scale(100, 10_000))
	const tolerance = 500_000
	for deadline := time.Now().Add(30 * time.Second); after-before > tolerance && time.Now().Before(deadline); {
		after = heapAfter(0)
	}
	t.Logf("heap: %d kB before, %d kB after", before/1000, after/1000)
	if after-before > tolerance {
		t.Error("the heap did not return to its baseline")
	}
	release()
	f.running.Wait()
	if f.peerCount != 0 || len(f.swarms) != 0 {
		t.Errorf("%d peers and %d swarms remain", f.peerCount, len(f.swarms))
	}
}

func TestOffer(t *testing.T) {
	f := newFixture(t, 0)
	for _, tc := range []struct {
		scope                             Scope
		from, network, apart, nearby      string
		proxied, busy, offered, preferred bool
	}{
		{scope: Nobody, from: "203.0.113.1", nearby: "203.0.113.1/32"},
		{scope: Everybody, from: "203.0.113.1", offered: true, preferred: true, nearby: "203.0.113.1/32"},
		{scope: Everybody, from: "127.0.0.1", offered: true, preferred: true},
		{scope: Everybody, from: "10.0.0.1", offered: true, nearby: "lan"},
		{scope: Everybody, from: "10.0.0.1", busy: true, offered: true, preferred: true, nearby: "lan"},
		{scope: Everybody, from: "10.0.0.1", proxied: true, offered: true, preferred: true},
		{scope: SameNetwork, from: "10.0.0.1", proxied: true},
		{scope: SameNetwork, from: "127.0.0.1"},
		{scope: SameNetwork, from: "10.0.0.1", offered: true, network: "lan", apart: "10.0.0.1"},
		{scope: SameNetwork, from: "203.0.113.1", offered: true, preferred: true, network: "203.0.113.1/32"},
		{scope: SameNetwork, from: "[2001:db8::1]", offered: true, preferred: true, network: "2001:db8::/64"},
		{scope: Everybody, from: "[2001:db8:1::9]", offered: true, nearby: "lan"},
		{scope: SameNetwork, from: "[2001:db8:1::9]", offered: true, network: "lan", apart: "2001:db8:1::9"},
	} {
		f.opts.Scope, f.opts.Busy = func() Scope { return tc.scope }, func() bool { return tc.busy }
		r := &http.Request{RemoteAddr: tc.from + ":1", Header: http.Header{}}
		r = r.WithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP("2001:db8:1::1")}))
		if tc.proxied {
			r.Header.Set("X-Forwarded-For", "203.0.113.1")
		}
		path, preferred := f.Offer(r, "s")
		if at, _ := locate(r, tc.scope); (path != "") != tc.offered || preferred != tc.preferred || at.network != tc.network || at.exclusionKey != tc.apart || at.nearbyNetwork != tc.nearby {
			t.Errorf("%+v: got %q, %v, %+v", tc, path, preferred, at)
		}
	}
}
