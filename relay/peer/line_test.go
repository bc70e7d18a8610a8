package peer

import (
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/uplink"
	"shoal/internal/testkit/assert"
)

// slowLine simulates a line with one large queue for all connections, and a round trip of 80 ms.
type slowLine struct {
	mu     sync.Mutex
	rate   float64 // bit/s
	idleAt time.Time
}

func (l *slowLine) setRate(rate float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rate = rate
}

// occupy queues some bytes and a pause, and returns when they have passed.
func (l *slowLine) occupy(bytes int, pause time.Duration) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.idleAt = time.Now().Add(max(0, time.Until(l.idleAt)) + pause + time.Duration(float64(bytes)*8/l.rate*float64(time.Second)))
	return l.idleAt
}

// wrap passes what is read from c through the line.
func (l *slowLine) wrap(c net.Conn) net.Conn {
	type packet struct {
		data []byte
		at   time.Time
	}
	near, far := net.Pipe()
	packets := make(chan packet, 1024)
	go func() {
		defer close(packets)
		for b := make([]byte, 16<<10); ; {
			n, err := c.Read(b)
			if err != nil {
				return
			}
			packets <- packet{slices.Clone(b[:n]), l.occupy(n, 0).Add(80 * time.Millisecond)}
		}
	}()
	go func() {
		defer near.Close()
		for p := range packets {
			time.Sleep(time.Until(p.at))
			_, _ = near.Write(p.data)
		}
	}()
	go func() {
		defer c.Close()
		_, _ = io.Copy(c, near)
	}()
	return far
}

// venue is a board that sends 3 Mbit/s and a 360p rendition of 0.6 Mbit/s to a server.
type venue struct {
	*testCluster
	line          slowLine
	board, server *node
	feed          *feed
	lower         func(parts int)
	remote        *live.Stream
}

func testVenue(t *testing.T, test func(*testing.T, *venue)) {
	synctest.Test(t, func(t *testing.T) {
		v := &venue{testCluster: newTestCluster(t), line: slowLine{rate: 10e6}}
		defer time.Sleep(time.Minute) // for the line to drain
		defer v.close()
		v.board, v.server, v.wrap = v.node("board", ""), v.node("server", ""), v.line.wrap
		v.own("board")
		v.feed = v.board.begin(t, one)
		v.feed.size = 15_000
		v.feed.frames(5)
		v.lower = v.feed.beginAlternateOf(15_000)
		v.lower(1)
		v.server.Hold(id)
		v.remote = follow1(t, v.server)
		v.play(6 * time.Second)
		test(t, v)
	})
}

// play produces media in real time. It returns the server's greatest lag, and the renditions that
// had gaps there.
func (v *venue) play(d time.Duration) (lag time.Duration, gaps string) {
	first, incomplete := v.feed.s.Position().Segment, map[media.RenditionID]bool{}
	all := []media.RenditionID{media.Main, "360p", media.AudioOnly}
	for range d / (40 * time.Millisecond) {
		time.Sleep(40 * time.Millisecond)
		if v.feed.frames(1); v.feed.frame%5 == 0 {
			v.lower(1)
		}
		last := v.remote.Window(media.Main).Last()
		lag = max(lag, media.TicksToDuration(v.feed.v, 90000)-last.Start-last.Duration)
		for _, r := range all {
			w := v.remote.Window(r)
			incomplete[r] = incomplete[r] || w == nil || w.Dropped || slices.ContainsFunc(w.Segments, func(s *media.Segment) bool { return s.Number >= first && s.Absent() })
		}
	}
	for _, r := range all {
		if incomplete[r] {
			gaps += " " + string(r)
		}
	}
	return lag, strings.TrimSpace(gaps)
}

func (v *venue) expect(what string, d, maxLag time.Duration, wantGaps string) {
	v.t.Helper()
	lag, gaps := v.play(d)
	if v.t.Logf("%s: lag %v, gaps in %q, %+v", what, lag, gaps, v.board.Uplink.Status()); lag > maxLag || gaps != wantGaps {
		v.t.Errorf("%s: want a lag of at most %v and gaps in %q", what, maxLag, wantGaps)
	}
}

func TestSlowLink(t *testing.T) {
	testVenue(t, func(t *testing.T, v *venue) {
		v.line.setRate(2e6)
		v.expect("falling to 2 Mbit/s", 12*time.Second, 5*time.Second, "main")
		v.expect("at 2 Mbit/s", 30*time.Second, 1500*time.Millisecond, "main")
		w := v.remote.Window(media.Main)
		for _, s := range w.Segments {
			if slices.ContainsFunc(s.Parts, func(p *media.Part) bool { return !p.Dropped }) {
				t.Errorf("some of segment %d was sent", s.Number)
			}
		}
		for _, file := range []string{"main.m3u8", "classic-main.m3u8"} {
			list := v.server.get(t.Context(), file).Body.String()
			if strings.Count(list, "#EXT-X-GAP\n") != strings.Count(list, "#EXTINF") || strings.Count(list, "GAP=YES") != strings.Count(list, "#EXT-X-PART:") {
				t.Errorf("%s offers media that the server lacks:\n%s", file, list)
			}
		}
		if list := v.server.get(t.Context(), "master.m3u8").Body.String(); strings.Contains(list, "main.m3u8") || !strings.Contains(list, "360p.m3u8") {
			t.Errorf("master.m3u8:\n%s", list)
		}
		dropped := m3u8.SegmentName(media.Main, one, w.First().Number, 1).String()
		if code := v.server.get(t.Context(), dropped).Code; code != http.StatusServiceUnavailable {
			t.Errorf("a dropped segment: status %d, want 503", code)
		}
		status, skips := v.board.Uplink.Status()[0], testutil.ToFloat64(v.board.metrics.skips)
		if main := status.Flows[0]; status.Capacity < 1.7e6 || status.Capacity > 2.3e6 || !main.Withheld || skips < 17 || skips > 21 || main.DroppedGroups != int(skips) {
			t.Errorf("status %+v with %v skips", status, skips)
		}

		v.line.setRate(400e3)
		v.expect("falling to 0.4 Mbit/s", 20*time.Second, 6*time.Second, "main 360p")
		v.expect("at 0.4 Mbit/s", 10*time.Second, 1500*time.Millisecond, "main 360p")
		if got := v.remote.Info().WithheldHeights; !slices.Equal(got, []int{180, 360}) {
			t.Errorf("WithheldHeights = %v", got)
		}
		v.line.setRate(10e6)
		v.play(20 * time.Second)
		v.expect("recovered", 16*time.Second, time.Second, "")
		if slices.ContainsFunc(v.remote.Window(media.Main).Retained(), (*media.Segment).Absent) {
			t.Error("the gaps were not repaired")
		}
	})
}

func TestStalledLinkLosesNothing(t *testing.T) {
	testVenue(t, func(t *testing.T, v *venue) {
		lower, fetches := v.remote.Alternate("360p"), testutil.ToFloat64(v.server.metrics.fetches.WithLabelValues("ok"))
		for _, stall := range []time.Duration{2 * time.Second, 6 * time.Second} {
			v.line.occupy(0, stall)
			v.expect("a stall", 20*time.Second, stall+3*time.Second, "")
		}
		v.cut("board") // like a switch of carrier
		v.expect("a reconnect", 4*time.Second, time.Second, "")
		if v.remote.Alternate("360p") != lower || testutil.ToFloat64(v.server.metrics.fetches.WithLabelValues("ok")) != fetches {
			t.Error("a rendition started again at the live edge")
		}
	})
}

// While the board stands still, nothing is sent or acknowledged. It then gets the encoder's backlog
// in one burst, which the line needs several seconds to carry beside the live media.
func TestPausedBoardLosesNothing(t *testing.T) {
	const pause = 2 * time.Second
	testVenue(t, func(t *testing.T, v *venue) {
		for _, rate := range []float64{10e6, 5e6} {
			v.line.setRate(rate)
			for range 3 {
				v.line.occupy(0, pause)
				time.Sleep(pause)
				for range pause / (200 * time.Millisecond) {
					v.feed.frames(5)
					v.lower(1)
				}
				v.expect("after a pause", 8*time.Second, pause+time.Second, "")
			}
		}
		v.expect("caught up", 2*time.Second, time.Second, "")
		if skips := testutil.ToFloat64(v.board.metrics.skips); skips != 0 {
			t.Errorf("the board withheld %v keyframe groups", skips)
		}
	})
}

// transfer sends endless data from the board, and counts the bytes.
func (v *venue) transfer(class uplink.Class, sent *atomic.Int64) net.Conn {
	near, far := net.Pipe()
	conn := v.board.Uplink.Conn("server", near)
	assert.NoError(v.t, uplink.Classify(conn, class))
	go func() { _, _ = io.Copy(io.Discard, v.line.wrap(far)) }()
	go func() {
		for block := make([]byte, 16<<10); ; sent.Add(int64(len(block))) {
			if _, err := conn.Write(block); err != nil {
				return
			}
		}
	}()
	return conn
}

func TestTransfersYieldToLiveMedia(t *testing.T) {
	testVenue(t, func(t *testing.T, v *venue) {
		v.line.setRate(5e6) // leaves 1.35 Mbit/s, or 3.4 MB in 20 s
		var replays, repairs atomic.Int64
		for range 4 {
			defer v.transfer(uplink.Replay, &replays).Close()
		}
		v.expect("replays", 20*time.Second, time.Second, "")
		if n := replays.Swap(0); n < 2e6 {
			t.Errorf("replays got only %d bytes", n)
		}
		repair := v.transfer(uplink.Repair, &repairs)
		defer repair.Close()
		v.expect("replays and a repair", 20*time.Second, time.Second, "")
		if repairs.Load() < 2*replays.Load() {
			t.Errorf("the repair got %d bytes, and replays %d", repairs.Load(), replays.Load())
		}

		v.board.Uplink.HoldReplays(true)
		if err := uplink.Classify(repair, uplink.Replay); !errors.Is(err, uplink.ErrHeld) {
			t.Errorf("a new replay: %v, want ErrHeld", err)
		}
		v.play(time.Second)
		replays.Store(0)
		repairs.Store(0)
		if v.play(4 * time.Second); replays.Load() > 0 || repairs.Load() == 0 {
			t.Errorf("while replays are held, they got %d bytes, and the repair %d", replays.Load(), repairs.Load())
		}
	})
}

func FuzzAlternateRequest(f *testing.F) {
	f.Add(alternateRequest{id, "360p", nil}.append(nil))
	f.Add(alternateRequest{id, "360p", &cursor{Epoch: two, Init: 1, Chunk: 300}}.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		readAlternates(slices.Concat(alternatesMark, b))
		if req, err := readAlternateRequest(b); err == nil {
			again, err := readAlternateRequest(req.append(nil))
			if err != nil || !slices.Equal(again.append(nil), req.append(nil)) {
				t.Errorf("%+v became %+v, %v", req, again, err)
			}
		}
	})
}
