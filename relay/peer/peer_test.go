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
	"shoal/internal/testkit/testenv"
)

var one, two = media.Epoch{N: 1}, media.Epoch{N: 2}

// TestAFollowerHasTheSame has viewers of a follower, and of a follower's follower, who come in the middle of a live.
func TestAFollowerHasTheSame(t *testing.T) {
	for name, tcp := range map[string]bool{"pipes": false, "TCP": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.tcp = tcp
			sameAtFollowers(t, w)
		})
	}
}

func sameAtFollowers(t *testing.T, w *world) {
	t.Helper()
	defer w.close()
	a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
	w.own("a")
	f := a.begin(t, one)
	f.frames(1023) // in the middle of a part
	sc := follow1(t, c)
	if sc.Window(media.Main) == nil {
		t.Fatal("there is nothing to show")
	}
	same(t, a, b)
	same(t, a, c)
	if got := c.Following()[id]; got != "b" {
		t.Errorf("c takes it from %q", got)
	}
	if w.opens != 2 {
		t.Errorf("%d connections for two followers", w.opens)
	}
	for range 40 {
		f.frames(7)
		same(t, a, c)
	}
	same(t, a, b)
	// The encoder is away and back: a run of its own, then an epoch of its own.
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
		t.Error("it does not end")
	}
}

// TestWhatIsOlderIsFetched asks a follower for what was cut before it followed, and compares every byte.
func TestWhatIsOlderIsFetched(t *testing.T) {
	w := newWorld(t)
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
	var asking sync.WaitGroup
	for _, name := range names(f.s) {
		want := a.get(t.Context(), name)
		for range 2 { // at once: they share a transfer
			asking.Go(func() {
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
	asking.Wait()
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

	// Of what is not listed, nothing is fetched.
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

// TestBytesThatNobodyHas are refused, not waited for.
func TestBytesThatNobodyHas(t *testing.T) {
	w := newWorld(t)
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

// TestTheOwnerIsLost has another node go on: the streams stay, held requests are answered, numbers go on.
func TestTheOwnerIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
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
		// The encoder comes to b, which has followed: it goes on in the same stream.
		w.own("b")
		began := time.Now()
		g := b.begin(t, two)
		g.frames(60)
		if text := <-answered; !strings.Contains(text, "main-2-8.0.mp4") {
			t.Errorf("who waited got\n%s", text)
		}
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("after %v", took)
		}
		eventually(t, "c does not go on", func() bool { return sc.Window(media.Main).Last().Number > before })
		same(t, b, c)
		if list := c.text(t); !strings.Contains(list, "#EXT-X-DISCONTINUITY\n") || strings.Contains(list, "ENDLIST") {
			t.Errorf("it lists\n%s", list)
		}
		if now, _ := b.Hub.Stream(id); now != sb || g.s != sb {
			t.Error("b has another stream")
		}
		if now, _ := c.Hub.Stream(id); now != sc {
			t.Error("c has another stream")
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

// TestASourceFallsSilent has a source that is there, but says nothing: another one is taken within a second or so.
func TestASourceFallsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.node("a", ""), w.node("b", "", "x")
		w.own("a")
		f := a.begin(t, one)
		f.frames(123)
		q := &quiet{}
		w.wrap = func(c net.Conn) net.Conn { q.Conn = c; return q }
		sb := follow1(t, b)
		x := w.node("x", "a")
		w.wrap = func(c net.Conn) net.Conn { return c }
		follow1(t, x)
		// From now on, a has nothing for b.
		q.still()
		w.mu.Lock()
		w.nodes["gone"] = w.nodes["a"]
		delete(w.nodes, "a")
		w.mu.Unlock()
		f.frames(50)
		time.Sleep(1300 * time.Millisecond)
		if b.Following()[id] != "x" {
			t.Errorf("it comes from %q", b.Following()[id])
		}
		last := f.s.Window(media.Main).Last()
		if !sb.Window(media.Main).Has(last.Number, len(last.Parts)-1) || sb.Window(media.Main).Last().Absent() {
			t.Error("it has not all")
		}
		// It is back, and better: it is taken again.
		w.mu.Lock()
		w.nodes["a"] = w.nodes["gone"]
		delete(w.nodes, "gone")
		w.mu.Unlock()
		b.Stream(id)
		time.Sleep(preferredProbeInterval + 2*time.Second)
		if b.Following()[id] != "a" {
			t.Errorf("it comes from %q", b.Following()[id])
		}
		w.close()
	})
}

// TestASourceIsDeaf asks for what is older while the node that the live comes from no longer hears this one: another one is asked
// while there is time.
func TestASourceIsDeaf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, x := w.node("a", ""), w.node("b", "", "y", "x"), w.node("x", "a")
		w.node("y", "a") // has nothing of it
		w.own("a")
		f := a.begin(t, one)
		f.frames(523)
		x.Hold(id)
		sx := follow1(t, x)
		eventually(t, "x has not all", func() bool { return !sx.Window(media.Main).First().Absent() })
		follow1(t, b)
		deaf := 0
		w.wrap = func(c net.Conn) net.Conn {
			if deaf++; deaf == 1 { // the source is the first to be asked
				q := &quiet{Conn: c}
				q.still()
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
		if took := time.Since(began); took > hedgeDelay+100*time.Millisecond || deaf != 3 {
			t.Errorf("after %v, %d were asked", took, deaf)
		}
		w.close()
	})
}

// quiet is a connection from which nothing comes any more at some time.
type quiet struct {
	net.Conn
	mu      sync.Mutex
	silence bool
}

func (q *quiet) still() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.silence = true
}

func (q *quiet) Read(p []byte) (int, error) {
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

// TestNumbersNeverGoBack has a new owner that begins below what this node has listed.
func TestNumbersNeverGoBack(t *testing.T) {
	w := newWorld(t)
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
	eventually(t, "c does not take it from b", func() bool { at, _ := sc.Cursor(); return at.Epoch == two && at.Chunk == g.seq })
	for g.frame < 700 {
		if win := sc.Window(media.Main); win.Last().Init.Epoch == one && win.Last().Number != top || win.Last().Init.Epoch == two && win.First().Number <= top {
			t.Fatalf("from %d to %d of epoch %v", top, win.First().Number, win.First().Init.Epoch)
		}
		g.frames(25)
		eventually(t, "c has stopped", func() bool { at, _ := sc.Cursor(); return at.Chunk == g.seq })
	}
	if win := sc.Window(media.Main); win.Last().Init.Epoch != two {
		t.Fatal("it never goes on")
	}
	g.frames(2000) // b's list has left behind what c never showed
	eventually(t, "c does not list what b does", func() bool { return media1(b.text(t)) == media1(c.text(t)) })
}

// TestABrokenConnection goes on where it was, without a gap.
func TestABrokenConnection(t *testing.T) {
	w := newWorld(t)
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
		t.Error("a broken connection is a discontinuity")
	}
	for _, g := range sb.Window(media.Main).Segments[1:] { // it came into the first
		if g.Number > 2 && g.Absent() {
			t.Errorf("segment %d has gaps", g.Number)
		}
	}
}

func TestNobodyFeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a := w.node("a", "")
		began := time.Now()
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) || time.Since(began) > 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		w.own("a")
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) || time.Since(began) > 0 {
			t.Errorf("its own: %v after %v", err, time.Since(began))
		}
		w.own("b") // not there
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) || time.Since(began) > setupTimeout {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		if got := a.get(t.Context(), "main.m3u8"); got.Code != http.StatusNotFound {
			t.Errorf("a viewer gets %d", got.Code)
		}
		time.Sleep(idleTimeout + time.Second)
		if len(a.Following()) > 0 {
			t.Error("it is still looked for")
		}
		w.close()
		if _, err := a.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) {
			t.Errorf("after the end: %v", err)
		}
	})
}

// TestACircle is refused: b takes it from c, which takes it from b; then from d, which takes it from b.
func TestACircle(t *testing.T) {
	for _, sources := range [][]string{{"c", "b"}, {"c", "d", "b"}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.own("a")
			names := []string{"b", "c", "d"}
			var all []*node
			for i, source := range sources {
				all = append(all, w.node(names[i], source, "a"))
			}
			var asking sync.WaitGroup
			for _, n := range all {
				asking.Go(func() {
					if _, err := n.Follow(t.Context(), id); !errors.Is(err, ErrNowhere) {
						t.Errorf("got %v", err)
					}
				})
			}
			asking.Wait()
			// There is a way out of it.
			a := w.node("a", "")
			f := a.begin(t, one)
			f.frames(60)
			for _, n := range all {
				asking.Go(func() {
					if _, err := n.Follow(t.Context(), id); err != nil {
						t.Errorf("got %v", err)
					}
				})
			}
			asking.Wait()
			f.frames(60)
			time.Sleep(time.Second)
			for _, n := range all {
				same(t, a, n)
			}
			w.close()
		})
	}
}

func TestAQuestionThatWouldComeBack(t *testing.T) {
	w := newWorld(t)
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
		{"a", []string{"a"}, false},      // it came from there
		{"c", []string{"c", "a"}, false}, // it would go there
	} {
		if _, hops, ok := b.addFollower(c.node, &streamRequest{live: id, path: c.path}); ok != c.ok || ok && !slices.Equal(hops, []string{"b", "a"}) {
			t.Errorf("%v: %v over %v", c.path, ok, hops)
		}
	}
	w.kill("b")
}

// TestALiveLapses when nobody asks for it any more; one that is held does not, and gets all bytes.
func TestALiveLapses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "b")
		w.own("a")
		f := a.begin(t, one)
		f.frames(260)
		follow1(t, c)
		for range 4 { // it is asked for at c, and so at b
			time.Sleep(idleTimeout / 2)
			if _, ok := c.Stream(id); !ok {
				t.Fatal("it is gone")
			}
		}
		if _, ok := b.Hub.Stream(id); !ok {
			t.Fatal("it is gone where it comes from")
		}
		time.Sleep(2*idleTimeout + 2*time.Second)
		for _, n := range []*node{b, c} {
			if _, ok := n.Hub.Stream(id); ok || len(n.Following()) > 0 {
				t.Error("it is followed for nobody")
			}
		}
		b.Hold(id)
		time.Sleep(10 * idleTimeout)
		s, ok := b.Hub.Stream(id)
		if !ok {
			t.Fatal("what is held is not followed")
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
			t.Error("it is followed for nobody")
		}
		w.close()
	})
}

// TestALiveThatEndedGoes after a while, though somebody still asks for it.
func TestALiveThatEndedGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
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
			t.Error("it is kept for ever")
		}
		w.close()
	})
}

// TestAnOwnerThatLostItFollows has viewers at the node where the encoder was.
func TestAnOwnerThatLostItFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.node("a", ""), w.node("b", "")
		w.own("a")
		f := a.begin(t, one)
		f.frames(60)
		follow1(t, b)
		sa, _ := a.Stream(id) // somebody watches at a
		w.own("b")
		g := b.begin(t, two)
		g.frames(60)
		time.Sleep(2 * time.Second)
		same(t, b, a)
		if now, _ := a.Hub.Stream(id); now != sa {
			t.Error("a has another stream")
		}
		if err := f.s.Append(&media.Chunk{Epoch: one}); !errors.Is(err, live.ErrStaleEpoch) {
			t.Errorf("the old epoch goes on: %v", err)
		}
		w.close()
	})
}

// slow takes its time.
type slow struct {
	net.Conn
	rate int // bytes per second
}

func (s slow) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p[:min(len(p), 4096)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(s.rate))
	return n, err
}

// queue is a link that has room for much before it makes the sender wait, as the buffers of a network do.
type queue struct {
	net.Conn
	ours net.Conn
	done chan struct{}
}

func queued(c net.Conn, rate, size int) net.Conn {
	ours, theirs := net.Pipe()
	q := &queue{Conn: theirs, ours: c, done: make(chan struct{})}
	pieces := make(chan []byte, size/1024)
	go func() { // what comes in, as fast as there is room
		defer close(pieces)
		for {
			b := make([]byte, 1024)
			n, err := c.Read(b)
			if err != nil {
				return
			}
			pieces <- b[:n]
		}
	}()
	go func() { // what goes out, as fast as the link is
		defer close(q.done)
		for b := range pieces {
			time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(rate))
			_, _ = ours.Write(b)
		}
		_ = ours.Close()
	}()
	return q
}

func (q *queue) Write(p []byte) (int, error) { return q.ours.Write(p) }

func (q *queue) SetWriteDeadline(t time.Time) error { return q.ours.SetWriteDeadline(t) }

func (q *queue) Close() error {
	_ = q.ours.Close()
	return q.Conn.Close()
}

// TestASlowLink is newest first: the index is never far behind, the newest bytes are there, and what is absent is fetched.
func TestASlowLink(t *testing.T) {
	for name, wrap := range map[string]func(net.Conn) net.Conn{
		"that waits":  func(c net.Conn) net.Conn { return slow{c, 600_000} },
		"that queues": func(c net.Conn) net.Conn { return queued(c, 600_000, 8<<20) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				a, b, c := w.node("a", ""), w.node("b", ""), w.node("c", "")
				w.own("a")
				f := a.begin(t, one)
				f.size = 40_000 // 1 MB/s
				f.frames(60)
				follow1(t, c)
				w.wrap = wrap
				sb := follow1(t, b)
				var delays []time.Duration
				for n := range testenv.Scale(750, 1500) { // 30 s or a minute
					time.Sleep(40 * time.Millisecond)
					f.frames(1)
					if n%25 == 0 {
						b.Stream(id)
						c.Stream(id)
					}
					last := sb.Window(media.Main).Last()
					delays = append(delays, media.TicksToDuration(f.v, 90000)-last.Start-last.Duration)
				}
				slices.Sort(delays)
				t.Logf("behind: p50 %v, p95 %v, at most %v", delays[len(delays)/2], delays[len(delays)*95/100], delays[len(delays)-1])
				if worst := delays[len(delays)-1]; worst > 3500*time.Millisecond {
					t.Errorf("the list is %v behind", worst)
				}
				if sc, _ := c.Hub.Stream(id); sc.Window(media.Main).Last().Number != f.s.Window(media.Main).Last().Number {
					t.Error("another follower is behind, too")
				}
				here, gone := 0, 0
				var newest, absent *media.Segment
				for _, g := range sb.Window(media.Main).Segments {
					for _, p := range g.Parts {
						if p.Absent() {
							gone++
							absent = g
						} else {
							here++
							newest = g
						}
					}
				}
				t.Logf("%d parts are here, %d absent", here, gone)
				if 3*here < gone || gone == 0 || newest.Number+2 < sb.Window(media.Main).Last().Number {
					t.Errorf("%d parts are here, %d absent, the newest that is here in %d of %d", here, gone, newest.Number, sb.Window(media.Main).Last().Number)
				}
				for n, p := range absent.Parts {
					if !p.Absent() {
						continue
					}
					name := m3u8.Name{Sort: m3u8.PartFile, Rendition: media.Main, Epoch: one, Number: absent.Number, Part: uint32(n)}.String()
					x, y := a.get(t.Context(), name), b.get(t.Context(), name)
					if y.Code != http.StatusOK || !bytes.Equal(x.Body.Bytes(), y.Body.Bytes()) {
						t.Errorf("%s: %d", name, y.Code)
					}
				}
				w.close()
			})
		})
	}
}

// TestRandomFaults cuts, kills and moves at random; in the end all is the same everywhere, and numbers never went back.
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
	w := newWorld(t)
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
	look := func() {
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
			look()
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
		look()
	}
	time.Sleep(time.Second)
	for _, n := range names[1:] {
		if x, y := media1(all["a"].text(t)), media1(all[n].text(t)); x != y {
			t.Fatalf("a and %s differ:\n%s", n, differ(x, y))
		}
	}
}

// media1 is playlists without what differs where an epoch was missed: counts of discontinuities, measured bit rates.
func media1(text string) string {
	var out []string
	for l := range strings.Lines(text) {
		if !strings.HasPrefix(l, "#EXT-X-DISCONTINUITY-SEQUENCE") && !strings.HasPrefix(l, "#EXT-X-STREAM-INF") {
			out = append(out, l)
		}
	}
	return strings.Join(out, "")
}

func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newPrioritySemaphore(1)
		if !turns.acquire(t.Context(), 1) {
			t.Fatal("it is free")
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
			t.Error("who gave up has a turn")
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

// BenchmarkHop is the time from a chunk at the source to its part at the follower.
func BenchmarkHop(b *testing.B) {
	for _, tcp := range []bool{false, true} {
		b.Run(map[bool]string{false: "pipe", true: "tcp"}[tcp], func(b *testing.B) {
			w := newWorld(b)
			w.tcp = tcp
			defer w.close()
			benchmarkHop(b, w)
		})
	}
}

func benchmarkHop(b *testing.B, w *world) {
	a, o := w.node("a", ""), w.node("b", "")
	w.own("a")
	f := a.begin(b, one)
	f.size = 10_000
	f.frames(50)
	s, err := o.Follow(b.Context(), id)
	if err != nil {
		b.Fatal(err)
	}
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
