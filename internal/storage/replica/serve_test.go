package replica

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/network/forward"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// serve makes every node respond with its name or a refusal.
func (c *cluster) serve() {
	ctx, stop := context.WithCancel(context.Background())
	c.t.Cleanup(stop)
	for id, n := range c.nodes {
		n.web = forward.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if n.Pass(w, r, []string{strings.TrimPrefix(r.URL.Path, "/")}) {
				c.t.Error("a request was forwarded twice")
			}
			_, _ = io.WriteString(w, id)
		}), slog.New(slog.DiscardHandler))
		c.serving.Go(func() {
			if err := n.web.Serve(ctx); err != nil {
				c.t.Error(err)
			}
		})
	}
}

// TestForwardsToSameHolder checks that nodes without a recording always forward requests to the same holder.
func TestForwardsToSameHolder(t *testing.T) {
	c := newCluster(t, "a", "b", "c", "d")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.record(c.nodes["b"], b.session, 7, 0, length)
	c.record(c.nodes["c"], b.session, 7, 0, 2)
	c.end(b, 2*length*time.Second)
	for _, id := range []string{"a", "b"} {
		_, err := c.nodes[id].reconcile(t.Context())
		assert.NoError(t, err)
	}
	c.serve()
	ask := func(id string) (string, bool) {
		w := httptest.NewRecorder()
		ok := c.nodes[id].Pass(w, httptest.NewRequest(http.MethodGet, "/"+b.session, nil), []string{b.session})
		return w.Body.String(), ok
	}
	first, ok := ask("d")
	if second, _ := ask("c"); !ok || first != second || first != "a" && first != "b" {
		t.Errorf("d is answered by %q, c by %q", first, second)
	}
	for id, want := range map[string]bool{"a": false, "b": false, "c": true, "d": true} {
		if got := c.nodes[id].Better(b.session); got != want {
			t.Errorf("Better on %s = %v", id, got)
		}
	}
	c.setUnreachable(first, true)
	other, ok := ask("d")
	if !ok || other == first || other != "a" && other != "b" {
		t.Errorf("when %s is dead, %q answers", first, other)
	}
	c.setUnreachable(other, true)
	if who, ok := ask("d"); ok {
		t.Errorf("when all are dead, %q answers", who)
	}
	if c.nodes["c"].Better(b.session) {
		t.Error("dead nodes have more")
	}
	if w := httptest.NewRecorder(); c.nodes["d"].Pass(w, httptest.NewRequest(http.MethodGet, "/", nil), []string{"7b1f3a52-9c1d-4e0a-8f5e-999999999999"}) {
		t.Errorf("a recording that nobody has: %s", w.Body)
	}
	c.setUnreachable(first, false)
	c.nodes["d"].recordingNodes = func(string) []string { return []string{"c", "d"} }
	running := c.begin()
	if got := c.nodes["d"].Holders([]string{running.session}); len(got) != 1 || got[0] != "c" {
		t.Errorf("a running broadcast is on %v", got)
	}
	if got := c.nodes["d"].Holders([]string{running.session, b.session}); len(got) != 0 {
		t.Errorf("holders of both recordings = %v, want none", got)
	}
}

// TestHandle sends invalid requests and requests for missing data.
func TestHandle(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	for name, tt := range map[string]struct {
		ask  request
		want string
	}{
		"another session":    {request{Type: requestOutline, Session: "7b1f3a52-9c1d-4e0a-8f5e-999999999999"}, statusNotFound},
		"no session":         {request{Type: requestSummary, Session: "../x"}, statusNotFound},
		"another run":        {request{Type: requestIndex, Session: b.session, Run: "main-9-init0"}, statusNotFound},
		"a path":             {request{Type: requestBytes, Session: b.session, Run: "../x", Size: 1}, statusNotFound},
		"before the file":    {request{Type: requestBytes, Session: b.session, Run: "main-7-init0", Offset: -1, Size: 1}, "read failed"},
		"past the file":      {request{Type: requestBytes, Session: b.session, Run: "main-7-init0", Offset: 1 << 30, Size: 1}, "read failed"},
		"an overflow":        {request{Type: requestBytes, Session: b.session, Run: "main-7-init0", Offset: 1<<63 - 1, Size: 9}, "read failed"},
		"too much":           {request{Type: requestBytes, Session: b.session, Run: "main-7-init0", Size: maxRead + 1}, "read failed"},
		"a negative size":    {request{Type: requestBytes, Session: b.session, Run: "main-7-init0", Size: -1}, "read failed"},
		"unknown type":       {request{Type: "delete", Session: b.session}, "read failed"},
		"a thumbnail":        {request{Type: requestThumbnail, Video: b.video, Version: 1, PosterSize: "preview"}, statusNotFound},
		"a thumbnail's size": {request{Type: requestThumbnail, Video: b.video, Version: 1, PosterSize: "../x"}, statusNotFound},
		"the index of a run": {request{Type: requestIndex, Session: b.session, Run: "main-7-init0"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			local, err := network{c, "b"}.Open(t.Context(), "a", Service)
			assert.NoError(t, err)
			defer local.Close()
			assert.NoError(t, writeJSONLine(local, tt.ask))
			var a responseHeader
			if err := readJSONLine(bufio.NewReaderSize(local, maxLine), &a); err != nil || a.Error != tt.want {
				t.Errorf("%+v, %v; want %q", a, err, tt.want)
			}
		})
	}
	assert.NoError(t, c.nodes["a"].store.MarkFinished(b.session))
	_, err := c.nodes["a"].store.Begin(b.session) // resume recording
	assert.NoError(t, err)
	if _, err := c.nodes["b"].queryHolder(t.Context(), b.session, nil, "a"); !errors.Is(err, errGrowing) {
		t.Errorf("request for an active recording: %v", err)
	}
	if s, err := c.nodes["b"].summary(t.Context(), "a", b.session); err != nil || s.Duration != 2*length*time.Second {
		t.Errorf("summary = %+v, %v", s, err)
	}
	c.busy(t)
}

// busy opens as many streams as a node allows.
func (c *cluster) busy(t *testing.T) {
	for range maxConcurrentRequests {
		c.nodes["a"].serveSlots <- struct{}{}
	}
	p, err := c.nodes["b"].dial(t.Context(), "a")
	assert.NoError(t, err)
	defer p.close()
	if _, err := requestJSON[bool](p, request{Type: requestCanStore}, 10); !errors.Is(err, errBusy) {
		t.Errorf("%v", err)
	}
	<-c.nodes["a"].serveSlots
	if able, err := requestJSON[bool](p, request{Type: requestCanStore, Size: 1}, 10); err != nil || !able {
		t.Errorf("next request on the stream: %v, %v", able, err)
	}
}

// TestPace checks the transfer rate limit.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRateLimiter(1 << 20)
		began := time.Now()
		for range 160 {
			assert.NoError(t, p.wait(t.Context(), 64<<10))
		}
		if took := time.Since(began); took < 10*time.Second-maxBurstDuration || took > 10*time.Second {
			t.Errorf("10 MiB at 1 MiB/s took %v", took)
		}
		time.Sleep(time.Hour)
		began = time.Now()
		for range 32 {
			assert.NoError(t, p.wait(t.Context(), 64<<10))
		}
		if took := time.Since(began); took < 2*time.Second-maxBurstDuration {
			t.Errorf("after a pause, 2 MiB took %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := p.wait(ctx, 1<<30); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v", err)
		}
	})
}

// TestDrain checks that Drain waits until other nodes have every recording.
func TestDrain(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b, unreplicated := c.begin(), c.begin()
	for _, id := range []string{"a", "b"} {
		c.record(c.nodes[id], b.session, 7, 0, length)
	}
	c.record(c.nodes["a"], unreplicated.session, 8, 0, length)
	c.end(b, 2*length*time.Second)
	c.end(unreplicated, 2*length*time.Second)
	video, version, jpeg := c.addThumbnail(c.nodes["a"].store, b) // stored while the node was standalone
	c.round()
	c.change("a", func(n *Node) { n.Draining = true })
	for _, id := range []string{"b", "c"} {
		c.change(id, func(n *Node) { n.Media = false })
	}
	if err := c.nodes["a"].Drain(t.Context(), nil); !errors.Is(err, ErrNoOtherNode) {
		t.Errorf("Drain without another node: %v", err)
	}
	for _, id := range []string{"b", "c"} {
		c.change(id, func(n *Node) { n.Media = true })
	}
	ctx, cancel := context.WithCancel(t.Context())
	var seen Remaining
	err := c.nodes["a"].Drain(ctx, func(l Remaining) { seen = l; cancel() })
	if !errors.Is(err, context.Canceled) || seen.Recordings != 1 || seen.Bytes != 1000 || seen.Thumbnails != 0 {
		t.Errorf("%+v is left, %v", seen, err)
	}
	c.rounds(4)
	if err := c.nodes["a"].Drain(t.Context(), func(l Remaining) { seen = l }); err != nil || seen.Recordings != 0 {
		t.Errorf("%+v is left, %v", seen, err)
	}
	c.setUnreachable("a", true)
	for _, size := range thumbnailSizes {
		path, err := c.nodes["b"].Poster(video, version, size)
		if got, err2 := os.ReadFile(path); err != nil || err2 != nil || !bytes.Equal(got, jpeg) {
			t.Errorf("thumbnail without the drained node = %q, %v, %v", got, err, err2)
		}
	}
	c.setUnreachable("a", false)
	// Each recording is on two remaining nodes. The drained node keeps its copies.
	c.expect(b, "abc", "a+b+c+", allOf7)
	c.expect(unreplicated, "abc", "a+b+c+", [2]uint64{800, 808})
}

// TestDrainThumbnails drains a node that has only a thumbnail, with no other node available.
func TestDrainThumbnails(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["b"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	c.addThumbnail(c.nodes["a"].store, b)
	c.change("a", func(n *Node) { n.Draining = true })
	c.change("b", func(n *Node) { n.Media = false })
	ctx, cancel := context.WithTimeout(t.Context(), 3*drainPollInterval)
	defer cancel()
	if err := c.nodes["a"].Drain(ctx, nil); !errors.Is(err, ErrNoOtherNode) {
		t.Errorf("Drain without another node: %v", err)
	}
	c.change("b", func(n *Node) { n.Media = true })
	if err := c.nodes["a"].Drain(ctx, nil); err != nil {
		t.Error(err)
	}
}

// TestRun checks that Run polls until it is stopped, and runs when woken.
func TestRun(t *testing.T) {
	c := newCluster(t, "a", "b")
	b := c.begin()
	c.record(c.nodes["a"], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.nodes["a"].Run(ctx) }()
	for c.registeredCopies(b.session) == "" {
		time.Sleep(time.Millisecond)
	}
	again := c.begin()
	c.record(c.nodes["a"], again.session, 7, 0, length)
	c.end(again, 2*length*time.Second)
	c.nodes["a"].Wake()
	for c.registeredCopies(again.session) == "" {
		time.Sleep(time.Millisecond)
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestConfig(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	if err := (Config{}).Validate(); err == nil || strings.Count(err.Error(), "\n") != 1 {
		t.Errorf("two mistakes: %v", err)
	}
}

// FuzzPeer parses arbitrary responses from a peer.
func FuzzPeer(f *testing.F) {
	f.Add([]byte("{\"size\":3}\n\x00\x00\x00\x03\x00\x00\x00\x00abc"))
	f.Add([]byte("{\"error\":\"busy\"}\n{\"size\":0}\n"))
	f.Add([]byte("{\"size\":-1}\n"))
	f.Add([]byte(strings.Repeat("x", 2*maxLine)))
	f.Fuzz(func(t *testing.T, b []byte) {
		local, remote := net.Pipe()
		go func() {
			_, _ = bufio.NewReader(remote).ReadString('\n')
			_, _ = remote.Write(b)
			_ = remote.Close()
		}()
		p := &peer{node: "x", conn: local, reader: bufio.NewReaderSize(local, maxLine), stop: func() bool { return true }}
		defer p.close()
		got, err := p.requestAll(request{Type: requestOutline}, 100)
		if err == nil && len(got) > 100 {
			t.Errorf("accepted %d bytes", len(got))
		}
		if err != nil {
			return
		}
		var o []runOutline
		if json.Unmarshal(got, &o) == nil && len(o) > 0 {
			if _, err := recording.ParseListing(o[0].Run, got); err == nil {
				t.Error("JSON was accepted as a listing")
			}
		}
	})
}

// FuzzHandle handles arbitrary requests from a peer.
func FuzzHandle(f *testing.F) {
	f.Add([]byte("{\"ask\":\"outline\",\"session\":\"7b1f3a52-9c1d-4e0a-8f5e-999999999999\"}\n"))
	f.Add([]byte("{}\n"))
	f.Add([]byte("\n"))
	c := newCluster(f, "a")
	f.Fuzz(func(t *testing.T, b []byte) {
		local, remote := net.Pipe()
		done := make(chan struct{})
		go func() {
			defer close(done)
			c.nodes["a"].Handle("b", remote)
		}()
		go func() {
			_, _ = local.Write(b)
			_ = local.Close()
		}()
		_, _ = io.Copy(io.Discard, local)
		<-done
		if _, err := c.nodes["a"].store.Open("x"); !errors.Is(err, blob.ErrInvalidID) {
			t.Error(err)
		}
	})
}
