package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

var one, two = media.Epoch{N: 1}, media.Epoch{N: 2}

// TestFollowersMatchSource checks that viewers who join mid-stream get the source's playlists from
// a follower, and from a follower's follower.
func TestFollowersMatchSource(t *testing.T) {
	for name, tcp := range map[string]bool{"pipes": false, "TCP": true} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(t)
			w.tcp = tcp
			checkFollowersMatch(t, w)
		})
	}
}

func checkFollowersMatch(t *testing.T, w *testCluster) {
	t.Helper()
	defer w.close()
	a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
	w.own("a")
	f := a.begin(t, one)
	f.frames(1023) // in the middle of a part
	sc := follow1(t, c)
	if sc.Window(media.Main) == nil {
		t.Fatal("the follower has no window")
	}
	same(t, a, b)
	same(t, a, c)
	if got := c.Following()[id]; got != "b" {
		t.Errorf("c relays from %q", got)
	}
	if w.opens != 2 {
		t.Errorf("%d connections for two followers", w.opens)
	}
	for range 40 {
		f.frames(7)
		same(t, a, c)
	}
	same(t, a, b)
	// The encoder reconnects: first with a new run, then with a new epoch.
	f.s.Interrupt(f.epoch)
	same(t, a, c)
	f.run()
	f.frames(70)
	same(t, a, c)
	f.s.Interrupt(f.epoch)
	g := a.begin(t, two)
	g.frames(200)
	same(t, a, b)
	same(t, a, c)
	if n := strings.Count(c.get(t.Context(), "main.m3u8").Body.String(), "#EXT-X-DISCONTINUITY\n"); n != 2 {
		t.Errorf("%d discontinuities", n)
	}
	g.s.End(g.epoch)
	same(t, a, c)
	if !strings.Contains(c.text(t), "#EXT-X-ENDLIST") {
		t.Error("the playlist has no end tag")
	}
}

// TestEarlierMediaIsFetched requests media from before a node followed, and compares every byte.
func TestEarlierMediaIsFetched(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
	w.own("a")
	f := a.begin(t, one)
	f.frames(523)
	sc := follow1(t, c)
	if !sc.Window(media.Main).First().Absent() {
		t.Fatal("nothing is absent")
	}
	names := func(s *live.Stream) (all []string) {
		for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
			for _, g := range s.Window(r).Segments {
				n := m3u8.Name{Sort: m3u8.SegmentFile, Rendition: r, Epoch: g.Init.Epoch, Number: g.Number}
				if g.Complete {
					all = append(all, n.String())
				}
				for _, p := range g.Parts {
					n.Sort, n.Part = m3u8.PartFile, p.Number
					all = append(all, n.String())
				}
			}
		}
		return append(all, "main-1-init0.mp4", "audio-1-init0.mp4")
	}
	var wg sync.WaitGroup
	for _, name := range names(f.s) {
		want := a.get(t.Context(), name)
		for range 2 { // concurrent requests share a transfer
			wg.Go(func() {
				got := c.get(t.Context(), name)
				if want.Code != http.StatusOK || got.Code != want.Code || !bytes.Equal(got.Body.Bytes(), want.Body.Bytes()) {
					t.Errorf("%s: %d with %d bytes, want %d with %d", name, got.Code, got.Body.Len(), want.Code, want.Body.Len())
				}
				if x, y := got.Header().Get("Content-Type"), want.Header().Get("Content-Type"); x != y {
					t.Errorf("%s is %q, not %q", name, x, y)
				}
			})
		}
	}
	wg.Wait()
	for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
		for _, n := range []*node{b, c} {
			s, _ := n.Hub.Stream(id)
			for _, g := range s.Window(r).Segments {
				if g.Absent() {
					t.Errorf("segment %d of %s is still absent", g.Number, r)
				}
			}
		}
	}
	f.frames(20)
	same(t, a, c)

	// Unlisted files are not fetched.
	for _, bad := range []m3u8.Name{
		{Sort: m3u8.PartFile, Rendition: media.Main, Epoch: one, Number: 1, Part: 99},
		{Sort: m3u8.PartFile, Rendition: media.Main, Epoch: two, Number: 1},
		{Sort: m3u8.SegmentFile, Rendition: media.Main, Epoch: one, Number: 99},
		{Sort: m3u8.InitFile, Rendition: media.Main, Epoch: one},
	} {
		if _, err := c.Fetch(t.Context(), id, bad); !errors.Is(err, ErrAbsent) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

// TestUnavailableMedia checks that the request fails instead of blocking.
func TestUnavailableMedia(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b := w.node("a", ""), w.node("b", "")
	w.own("a")
	f := a.begin(t, one)
	f.frames(523)
	follow1(t, b)
	w.kill("a")
	if got := b.get(t.Context(), "main-1-8.mp4"); got.Code != http.StatusServiceUnavailable || got.Header().Get("Retry-After") == "" {
		t.Errorf("got %d %s", got.Code, got.Body)
	}
	if got := b.get(t.Context(), "main.m3u8"); got.Code != http.StatusOK {
		t.Errorf("the playlist: %d", got.Code)
	}
}

// TestOwnerFailover checks that streams, held requests and segment numbers survive a takeover by
// another node.
func TestOwnerFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "")
		w.own("a")
		f := a.begin(t, one)
		f.frames(333)
		sb, sc := follow1(t, b), follow1(t, c)
		same(t, a, b)
		same(t, a, c)
		before := sc.Window(media.Main).Last().Number
		answered := make(chan string, 1)
		go func() {
			answered <- c.get(t.Context(), "main.m3u8?_HLS_msn=8&_HLS_part=0").Body.String()
		}()
		w.kill("a")
		// The encoder reconnects to b, a follower, which continues the same stream.
		w.own("b")
		began := time.Now()
		g := b.begin(t, two)
		g.frames(60)
		if text := <-answered; !strings.Contains(text, "main-2-8.0.mp4") {
			t.Errorf("the held request got\n%s", text)
		}
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("after %v", took)
		}
		eventually.True(t, "c does not continue", func() bool { return sc.Window(media.Main).Last().Number > before })
		same(t, b, c)
		if list := c.text(t); !strings.Contains(list, "#EXT-X-DISCONTINUITY\n") || strings.Contains(list, "ENDLIST") {
			t.Errorf("playlist:\n%s", list)
		}
		if now, _ := b.Hub.Stream(id); now != sb || g.s != sb {
			t.Error("b replaced its stream")
		}
		if now, _ := c.Hub.Stream(id); now != sc {
			t.Error("c replaced its stream")
		}
		if !c.Follows(id) || b.Follows(id) {
			t.Errorf("c follows: %v, b: %v", c.Follows(id), b.Follows(id))
		}
		if _, follows := b.Following()[id]; follows {
			t.Error("b still follows")
		}
		w.close()
	})
}

// A standby without viewers is idle as soon as its hold ends, which may be before the relay has
// noticed that the encoder is now on this node.
func TestTakeoverByIdleStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		defer w.close()
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		a.begin(t, one).frames(333)
		b.Hold(id)
		time.Sleep(2 * idleTimeout)
		synctest.Wait()

		w.own("b")
		g := b.begin(t, two)
		b.Release(id)
		g.frames(60)
		time.Sleep(2 * idleTimeout)
		if s, _ := b.Hub.Stream(id); s != g.s {
			t.Error("the relay dropped the encoder's stream")
		}
	})
}

// TestSilentSource checks that a connected but silent source is replaced in about a second.
func TestSilentSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.node("a", ""), w.node("b", "", "x")
		w.own("a")
		f := a.begin(t, one)
		f.frames(123)
		q := &silentConn{}
		w.wrap = func(c net.Conn) net.Conn { q.Conn = c; return q }
		sb := follow1(t, b)
		x := w.node("x", "a")
		w.wrap = func(c net.Conn) net.Conn { return c }
		follow1(t, x)
		// From now on, a sends nothing to b.
		q.mute()
		w.mu.Lock()
		w.nodes["gone"] = w.nodes["a"]
		delete(w.nodes, "a")
		w.mu.Unlock()
		f.frames(50)
		time.Sleep(1300 * time.Millisecond)
		if b.Following()[id] != "x" {
			t.Errorf("the source is %q", b.Following()[id])
		}
		last := f.s.Window(media.Main).Last()
		if !sb.Window(media.Main).Has(last.Number, len(last.Parts)-1) || sb.Window(media.Main).Last().Absent() {
			t.Error("the follower is behind")
		}
		// The preferred source recovers and is used again.
		w.mu.Lock()
		w.nodes["a"] = w.nodes["gone"]
		delete(w.nodes, "gone")
		w.mu.Unlock()
		b.Stream(id)
		time.Sleep(preferredProbeInterval + 2*time.Second)
		if b.Following()[id] != "a" {
			t.Errorf("the source is %q", b.Following()[id])
		}
		w.close()
	})
}

// TestFetchHedgesUnresponsiveSource checks that a fetch of earlier media tries another node in time
// when the source does not respond.
func TestFetchHedgesUnresponsiveSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b, x := w.node("a", ""), w.node("b", "", "y", "x"), w.node("x", "a")
		w.node("y", "a") // does not have the stream
		w.own("a")
		f := a.begin(t, one)
		f.frames(523)
		x.Hold(id)
		sx := follow1(t, x)
		eventually.True(t, "x lacks some media", func() bool { return !sx.Window(media.Main).First().Absent() })
		follow1(t, b)
		attempts := 0
		w.wrap = func(c net.Conn) net.Conn {
			if attempts++; attempts == 1 { // the source is the first to be asked
				q := &silentConn{Conn: c}
				q.mute()
				return q
			}
			return c
		}
		name := m3u8.Name{Sort: m3u8.SegmentFile, Rendition: media.Main, Epoch: one, Number: sx.Window(media.Main).First().Number}
		began := time.Now()
		got, err := b.Fetch(t.Context(), id, name)
		if want := a.get(t.Context(), name.String()).Body.Bytes(); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d bytes, %v; want %d", len(got), err, len(want))
		}
		if took := time.Since(began); took > hedgeDelay+100*time.Millisecond || attempts != 3 {
			t.Errorf("took %v and %d attempts", took, attempts)
		}
		w.close()
	})
}

// silentConn is a connection that can stop delivering data.
type silentConn struct {
	net.Conn
	mu      sync.Mutex
	silence bool
}

func (q *silentConn) mute() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.silence = true
}

func (q *silentConn) Read(p []byte) (int, error) {
	for {
		n, err := q.Conn.Read(p)
		q.mu.Lock()
		silence := q.silence
		q.mu.Unlock()
		if err != nil || !silence {
			return n, err
		}
	}
}

// TestNumbersNeverGoBack covers a new owner whose numbers start below those that a node has listed.
func TestNumbersNeverGoBack(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "")
	w.own("a")
	f := a.begin(t, one)
	f.frames(520) // more than ten segments
	sc := follow1(t, c)
	same(t, a, c)
	top := sc.Window(media.Main).Last().Number
	w.kill("a")
	w.own("b")
	g := b.begin(t, two) // b has not followed: it begins at 1
	g.frames(300)
	eventually.True(t, "c does not relay from b", func() bool { at, _ := sc.Cursor(); return at.Epoch == two && at.Chunk == g.seq })
	for g.frame < 700 {
		if win := sc.Window(media.Main); win.Last().Init.Epoch == one && win.Last().Number != top || win.Last().Init.Epoch == two && win.First().Number <= top {
			t.Fatalf("from %d to %d of epoch %v", top, win.First().Number, win.First().Init.Epoch)
		}
		g.frames(25)
		eventually.True(t, "c has stopped", func() bool { at, _ := sc.Cursor(); return at.Chunk == g.seq })
	}
	if win := sc.Window(media.Main); win.Last().Init.Epoch != two {
		t.Fatal("the new epoch never appears")
	}
	g.frames(2000) // until b no longer lists the segments that c skipped
	eventually.True(t, "c does not list what b does", func() bool { return normalizePlaylists(b.text(t)) == normalizePlaylists(c.text(t)) })
}

func TestReconnectLeavesNoGap(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b := w.node("a", ""), w.node("b", "")
	w.own("a")
	f := a.begin(t, one)
	f.frames(60)
	sb := follow1(t, b)
	for range 5 {
		f.frames(33)
		same(t, a, b)
		w.cut("a")
		f.frames(33)
	}
	same(t, a, b)
	if strings.Contains(b.text(t), "DISCONTINUITY\n") {
		t.Error("a reconnect caused a discontinuity")
	}
	for _, g := range sb.Window(media.Main).Segments[1:] { // b joined during the first segment
		if g.Number > 2 && g.Absent() {
			t.Errorf("segment %d has gaps", g.Number)
		}
	}
}

func TestNoSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a := w.node("a", "")
		began := time.Now()
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) || time.Since(began) > 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		w.own("a")
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) || time.Since(began) > 0 {
			t.Errorf("own stream: %v after %v", err, time.Since(began))
		}
		w.own("b") // an unreachable node
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) || time.Since(began) > setupTimeout {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		if got := a.get(t.Context(), "main.m3u8"); got.Code != http.StatusNotFound {
			t.Errorf("a viewer gets %d", got.Code)
		}
		time.Sleep(idleTimeout + time.Second)
		if len(a.Following()) > 0 {
			t.Error("the node is still trying to follow")
		}
		w.close()
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) {
			t.Errorf("after the end: %v", err)
		}
	})
}

// TestRelayLoop checks that loops are refused: b relays from c, and then from d, which both relay
// from b.
func TestRelayLoop(t *testing.T) {
	for _, sources := range [][]string{{"c", "b"}, {"c", "d", "b"}} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestCluster(t)
			w.own("a")
			names := []string{"b", "c", "d"}
			var all []*node
			for i, source := range sources {
				all = append(all, w.node(names[i], source, "a"))
			}
			var wg sync.WaitGroup
			for _, n := range all {
				wg.Go(func() {
					if _, err := n.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) {
						t.Errorf("got %v", err)
					}
				})
			}
			wg.Wait()
			// A source outside the loop works.
			a := w.node("a", "")
			f := a.begin(t, one)
			f.frames(60)
			for _, n := range all {
				wg.Go(func() {
					if _, err := n.Follow(t.Context(), id); err != nil {
						t.Errorf("got %v", err)
					}
				})
			}
			wg.Wait()
			f.frames(60)
			time.Sleep(time.Second)
			for _, n := range all {
				same(t, a, n)
			}
			w.close()
		})
	}
}

func TestRequestPathLoop(t *testing.T) {
	w := newTestCluster(t)
	defer w.close()
	a, b := w.node("a", ""), w.node("b", "")
	w.own("a")
	a.begin(t, one).frames(60)
	follow1(t, b)
	for _, c := range []struct {
		node string
		path []string
		ok   bool
	}{
		{"c", []string{"c"}, true},
		{"a", []string{"a"}, false},      // already visited
		{"c", []string{"c", "a"}, false}, // the next hop is already in the path
	} {
		if _, hops, ok := b.addFollower(c.node, &streamRequest{live: id, path: c.path}); ok != c.ok || ok && !slices.Equal(hops, []string{"b", "a"}) {
			t.Errorf("%v: %v over %v", c.path, ok, hops)
		}
	}
	w.kill("b")
}

// TestIdleStreamIsDropped checks that an unrequested stream is dropped, and that a held one stays
// and fetches all its media.
func TestIdleStreamIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
		w.own("a")
		f := a.begin(t, one)
		f.frames(260)
		follow1(t, c)
		for range 4 { // requests at c also keep b following
			time.Sleep(idleTimeout / 2)
			if _, ok := c.Stream(id); !ok {
				t.Fatal("the stream was dropped")
			}
		}
		if _, ok := b.Hub.Stream(id); !ok {
			t.Fatal("the stream was dropped upstream")
		}
		time.Sleep(2*idleTimeout + 2*time.Second)
		for _, n := range []*node{b, c} {
			if _, ok := n.Hub.Stream(id); ok || len(n.Following()) > 0 {
				t.Error("an idle stream is still followed")
			}
		}
		b.Hold(id)
		time.Sleep(10 * idleTimeout)
		s, ok := b.Hub.Stream(id)
		if !ok {
			t.Fatal("a held stream is not followed")
		}
		for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
			for _, g := range s.Window(r).Segments {
				if g.Absent() {
					t.Errorf("segment %d of %s is absent", g.Number, r)
				}
			}
		}
		b.Release(id)
		b.Release(id)
		time.Sleep(idleTimeout + 2*time.Second)
		if _, ok := b.Hub.Stream(id); ok {
			t.Error("an idle stream is still followed")
		}
		w.close()
	})
}

// TestEndedStreamIsDropped checks that requests do not keep an ended stream forever.
func TestEndedStreamIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		f := a.begin(t, one)
		f.frames(60)
		follow1(t, b)
		f.s.End(one)
		time.Sleep(time.Second)
		a.Hub.Remove(id)
		w.own("")
		for at := time.Duration(0); at < lingerTimeout-2*time.Second; at += time.Second {
			time.Sleep(time.Second)
			if _, ok := b.Stream(id); !ok {
				t.Fatalf("gone after %v", at)
			}
		}
		for range 10 {
			time.Sleep(time.Second)
			b.Stream(id)
		}
		if _, ok := b.Hub.Stream(id); ok || len(b.Following()) > 0 {
			t.Error("the stream was never dropped")
		}
		w.close()
	})
}

// TestFormerOwnerFollows covers viewers on the node that the encoder has left.
func TestFormerOwnerFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t)
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		f := a.begin(t, one)
		f.frames(60)
		follow1(t, b)
		sa, _ := a.Stream(id) // a has a viewer
		w.own("b")
		g := b.begin(t, two)
		g.frames(60)
		time.Sleep(2 * time.Second)
		same(t, b, a)
		if now, _ := a.Hub.Stream(id); now != sa {
			t.Error("a replaced its stream")
		}
		if err := f.s.Append(&media.Chunk{Epoch: one}); !errors.Is(err, live.ErrStaleEpoch) {
			t.Errorf("the old epoch is still accepted: %v", err)
		}
		w.close()
	})
}

// TestRandomFaults injects random faults and encoder moves. All nodes must converge, and segment
// numbers must never decrease.
func TestRandomFaults(t *testing.T) {
	first := testenv.Seed(t, 0)
	for seed := first; seed < first+testenv.Scale[uint64](3, 50); seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runRandomFaults(t, seed) })
		})
	}
}

func runRandomFaults(t *testing.T, seed uint64) {
	rnd := rand.New(rand.NewPCG(seed, 7))
	w := newTestCluster(t)
	defer w.close()
	names := []string{"a", "b", "c", "d"}
	all := map[string]*node{}
	for i, n := range names {
		source := ""
		if i == 3 {
			source = "c"
		}
		all[n] = w.node(n, source, "a", "b")
	}
	w.own("a")
	epoch := one
	f := all["a"].begin(t, epoch)
	f.frames(60)
	top := map[string]uint64{}
	checkNumbers := func() {
		for _, n := range names {
			s, ok := all[n].Stream(id)
			if !ok || s.Window(media.Main) == nil {
				continue
			}
			win := s.Window(media.Main)
			if win.Last().Number < top[n] {
				t.Fatalf("%s goes from %d back to %d", n, top[n], win.Last().Number)
			}
			top[n] = win.Last().Number
			for i, g := range win.Segments {
				if g.Number != win.First().Number+uint64(i) {
					t.Fatalf("%s lists %d at %d of %d", n, g.Number, i, win.First().Number)
				}
			}
		}
	}
	for _, n := range names[1:] {
		follow1(t, all[n])
	}
	for range 60 {
		for range rnd.IntN(20) {
			time.Sleep(40 * time.Millisecond)
			f.frames(1)
			checkNumbers()
		}
		switch rnd.IntN(4) {
		case 0:
			w.cut(names[rnd.IntN(len(names))])
		case 1: // the encoder moves to another node
			to := names[rnd.IntN(3)]
			f.s.Interrupt(epoch)
			w.own(to)
			epoch.N++
			v, a := f.v, f.a
			f = all[to].begin(t, epoch)
			f.v, f.a = v, a
		case 2:
			f.s.Interrupt(epoch)
			f.run()
		}
	}
	// A playlist's length depends on how much media the node has. A node that dropped its segments
	// at the last fault first waits for unused segment numbers, and then needs a full 60 s window.
	for range 90 * 25 {
		time.Sleep(40 * time.Millisecond)
		f.frames(1)
		checkNumbers()
	}
	time.Sleep(time.Second)
	for _, n := range names[1:] {
		if x, y := normalizePlaylists(all["a"].text(t)), normalizePlaylists(all[n].text(t)); x != y {
			t.Fatalf("a and %s differ:\n%s", n, differ(x, y))
		}
	}
}

// normalizePlaylists removes what differs after a missed epoch: discontinuity counts and measured
// bit rates.
func normalizePlaylists(text string) string {
	var out []string
	for l := range strings.Lines(text) {
		if !strings.HasPrefix(l, "#EXT-X-DISCONTINUITY-SEQUENCE") && !strings.HasPrefix(l, "#EXT-X-STREAM-INF") {
			out = append(out, l)
		}
	}
	return strings.Join(out, "")
}

func TestFetchPriority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newPrioritySemaphore(1)
		if !turns.acquire(t.Context(), 1) {
			t.Fatal("cannot acquire a free turn")
		}
		var mu sync.Mutex
		var order []uint64
		var all sync.WaitGroup
		for _, n := range []uint64{3, 9, 5} {
			all.Go(func() {
				if turns.acquire(t.Context(), n) {
					mu.Lock()
					order = append(order, n)
					mu.Unlock()
					turns.release()
				}
			})
			synctest.Wait()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if turns.acquire(ctx, 99) {
			t.Error("a canceled request got a turn")
		}
		turns.release()
		all.Wait()
		if !slices.Equal(order, []uint64{9, 5, 3}) {
			t.Errorf("the order was %v", order)
		}
		if !turns.acquire(t.Context(), 1) {
			t.Error("a turn was lost")
		}
	})
}

// BenchmarkHop measures the time from a chunk at the source to its part at the follower.
func BenchmarkHop(b *testing.B) {
	for _, tcp := range []bool{false, true} {
		b.Run(map[bool]string{false: "pipe", true: "tcp"}[tcp], func(b *testing.B) {
			w := newTestCluster(b)
			w.tcp = tcp
			defer w.close()
			benchmarkHop(b, w)
		})
	}
}

func benchmarkHop(b *testing.B, w *testCluster) {
	a, o := w.node("a", ""), w.node("b", "")
	w.own("a")
	f := a.begin(b, one)
	f.size = 10_000
	f.frames(50)
	s, err := o.Follow(b.Context(), id)
	assert.NoError(b, err)
	var times []time.Duration
	for b.Loop() {
		began := time.Now()
		f.frames(5)
		last := f.s.Window(media.Main).Last()
		for {
			win := s.Window(media.Main)
			if win.Has(last.Number, len(last.Parts)-1) {
				break
			}
			<-win.Changed()
		}
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	b.ReportMetric(float64(times[len(times)/2].Microseconds()), "p50-µs")
	b.ReportMetric(float64(times[len(times)*99/100].Microseconds()), "p99-µs")
}
