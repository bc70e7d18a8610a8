package moq

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go/quicvarint"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/relay"
)

const (
	testStream    = media.LiveID("0b6f8f5e-3c1d-4a57-9d0e-6a1f2b3c4d5e")
	frameInterval = 32 * time.Millisecond // every other video frame comes with an audio chunk
	groupFrames   = 30
)

// testNode runs a Server on in-memory connections, in a synctest bubble.
type testNode struct {
	*testing.T
	server *Server
	stream *live.Stream
	init   *media.Init
	conns  chan net.Conn
	frames int // of video so far
	chunks uint64

	alternateFrame int        // the next one; 0 if there is no alternate
	start          startPoint // that new subscriptions request
	padding        int        // bytes added to each video frame

	token        atomic.Pointer[string] // that viewers need; nil if the stream is public
	checks, sent atomic.Int64
}

func (n *testNode) Admit(_ media.LiveID, query string) relay.Verdict {
	n.checks.Add(1)
	if token := n.token.Load(); token != nil && query != *token {
		return relay.Forbidden
	}
	return relay.Open
}

func (n *testNode) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return true }

func (n *testNode) Accept() (net.Conn, error) {
	if c, ok := <-n.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (n *testNode) Close() error   { return nil }
func (n *testNode) Addr() net.Addr { return &net.TCPAddr{} }

func withNode(t *testing.T, f func(*testNode)) {
	synctest.Test(t, func(t *testing.T) {
		hub := live.NewHub(live.DefaultConfig())
		n := &testNode{T: t, stream: hub.Open(testStream, media.Position{}), conns: make(chan net.Conn), init: &media.Init{
			Epoch:  media.Epoch{N: 1},
			Tracks: []media.Track{{ID: 1, Codec: testCodec{kind: media.Video}}, {ID: 2, Codec: testCodec{kind: media.Audio}}},
		}}
		n.server = New(Options{
			Config: Config{MaxConnections: 100}, Source: &relay.Source{Lives: hub, Gate: n, Capacity: relay.Capacity{Sent: &n.sent}},
			InitSegment: func([]media.Track) ([]byte, error) { return nil, nil },
			Log:         slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
		})
		assert.NoError(n, n.stream.Begin(n.init))
		go func() { _ = http.Serve(n, n.server) }()
		defer close(n.conns)
		defer n.server.Close()
		f(n)
	})
}

// payload is larger than a QMux record for a keyframe.
func payload(frame int) []byte {
	if frame%groupFrames == 0 {
		return bytes.Repeat([]byte{byte(frame)}, 20_000)
	}
	return fmt.Append(nil, "frame ", frame)
}

// publish adds video frames, and audio if it is set, in real time.
func (n *testNode) publish(frames int, audio bool) {
	add := func(track uint32, length time.Duration, independent bool, data []byte) {
		assert.NoError(n, n.stream.Append(&media.Chunk{
			Epoch: n.init.Epoch, Seq: n.chunks, Track: track, Independent: independent, Data: data,
			Timescale: 1000, DTS: int64(n.frames) * frameInterval.Milliseconds(), Duration: length.Milliseconds(),
			Segment: uint64(n.frames / groupFrames),
		}))
		n.chunks++
		synctest.Wait()
	}
	for range frames {
		time.Sleep(frameInterval)
		add(1, frameInterval, n.frames%groupFrames == 0, append(payload(n.frames), make([]byte, n.padding)...))
		if audio && n.frames%2 == 0 {
			add(2, 2*frameInterval, true, []byte("audio"))
		}
		for ; n.alternateFrame > 0 && n.alternateFrame <= n.frames; n.alternateFrame++ {
			i := n.alternateFrame
			assert.NoError(n, n.stream.AppendAlternate("low", &media.Chunk{
				Epoch: n.init.Epoch, Track: 1, Independent: i%groupFrames == 0, Data: fmt.Append(nil, "low ", i),
				Timescale: 1000, DTS: int64(i) * frameInterval.Milliseconds(), Duration: frameInterval.Milliseconds(),
				Segment: uint64(i / groupFrames),
			}))
			synctest.Wait()
		}
		n.frames++
	}
}

// testViewer subscribes to video (0), audio (1) and the catalog (2).
type testViewer struct {
	ws     *websocket.Conn
	paused atomic.Bool
	rate   atomic.Int64 // bytes per second that the viewer reads; 0 for no limit

	mu       sync.Mutex
	streams  [][]byte    // unidirectional, by index
	arrivals []time.Time // distinct
	resets   int
	reason   string
}

func (n *testNode) dial(query string) (*websocket.Conn, *http.Response, error) {
	client, server := net.Pipe()
	n.conns <- server
	d := websocket.Dialer{
		Subprotocols:   []string{"qmux-01." + lite05},
		NetDialContext: func(context.Context, string, string) (net.Conn, error) { return client, nil },
	}
	return d.Dial("ws://node"+Prefix+string(testStream)+"?"+query, nil)
}

// connect opens a session without subscriptions.
func (n *testNode) connect(query string) *testViewer {
	v := n.listen(query)
	v.grantCredit(n)
	return v
}

// listen opens a session and sends nothing.
func (n *testNode) listen(query string) *testViewer {
	ws, _, err := n.dial(query)
	assert.NoError(n, err)
	v := &testViewer{ws: ws}
	go func() {
		defer ws.Close()
		for {
			if v.paused.Load() {
				<-n.Context().Done()
			}
			_, record, err := ws.ReadMessage()
			if err != nil {
				return
			}
			v.receive(n, bytes.NewBuffer(record))
			if rate := v.rate.Load(); rate > 0 {
				time.Sleep(time.Duration(len(record)) * time.Second / time.Duration(rate))
			}
		}
	}()
	return v
}

func (v *testViewer) grantCredit(n *testNode) {
	parameters := []byte("\xffQS0\r\n\r\n\x18")
	for _, id := range []byte{4, 5, 7, 9} {
		parameters = append(parameters, id, 4, 0xbf, 0xff, 0xff, 0xff)
	}
	assert.NoError(n, v.ws.WriteMessage(websocket.BinaryMessage, parameters))
}

func (n *testNode) join(query string) *testViewer {
	v := n.connect(query)
	v.subscribeAll(n)
	return v
}

func (v *testViewer) subscribeAll(n *testNode) {
	for id, name := range []string{trackName(&n.init.Tracks[0], media.Main), trackName(&n.init.Tracks[1], media.Main), catalogTrack} {
		v.subscribe(n, uint64(id), name)
	}
}

func (v *testViewer) subscribe(n *testNode, id uint64, name string) {
	request := lengthPrefixed(encodeVarints(id), lengthPrefixed([]byte(broadcastName)), lengthPrefixed([]byte(name)),
		encodeVarints(0, 0, uint64(n.start.backlog.Milliseconds()), uint64(n.start.from), 0))
	if v.closed() == "" {
		assert.NoError(n, v.ws.WriteMessage(websocket.BinaryMessage, append(encodeVarints(0x08, 4*id, streamSubscribe), request...)))
	}
	synctest.Wait()
}

func (n *testNode) joinMany(query string) (viewers []*testViewer) {
	for range smallAudience {
		viewers = append(viewers, n.join(query))
	}
	return viewers
}

func number(r *bytes.Buffer) int {
	v, _ := quicvarint.Read(r)
	return int(v)
}

func (v *testViewer) receive(n *testNode, r *bytes.Buffer) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch number(r) {
	case 0x04:
		v.resets++
	case 0x1d:
		_, _, v.reason = number(r), number(r), r.String()
	case 0x0e:
		id, offset, size := number(r), number(r), number(r)
		if id&3 != 3 {
			return
		}
		if id>>2 == len(v.streams) {
			v.streams = append(v.streams, nil)
		}
		if offset != len(v.streams[id>>2]) || size != r.Len() {
			n.Errorf("stream %d: %d of %d bytes at offset %d", id, r.Len(), size, offset)
		}
		v.streams[id>>2] = append(v.streams[id>>2], r.Bytes()...)
		v.arrivals = slices.Compact(append(v.arrivals, time.Now()))
	}
}

// frames returns what a subscription has received, and checks the timestamps of video.
func (v *testViewer) frames(n *testNode, subscription int) (frames [][]byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, stream := range v.streams {
		r := bytes.NewBuffer(stream)
		if kind, _, id, _ := number(r), number(r), number(r), number(r); kind != streamGroup || id != subscription {
			continue
		}
		for microseconds := 0; r.Len() > 0; {
			microseconds += number(r) / 2
			size := number(r)
			if size > r.Len() {
				break // the rest is on its way
			}
			data := r.Next(size)
			if i := microseconds / int(frameInterval.Microseconds()); subscription == 0 && !bytes.Equal(data, payload(i)) {
				n.Fatalf("frame %d is %.20q", i, data)
			}
			frames = append(frames, data)
		}
	}
	return frames
}

// intervals returns the distinct times between the latest ten batches.
func (v *testViewer) intervals() (all []time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for i := len(v.arrivals) - 9; i < len(v.arrivals); i++ {
		all = append(all, v.arrivals[i].Sub(v.arrivals[i-1]))
	}
	return slices.Compact(all)
}

func (v *testViewer) closed() string {
	synctest.Wait()
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.reason
}

func TestBatching(t *testing.T) {
	for _, tc := range []struct {
		audio       bool
		short, long time.Duration
	}{{true, 2 * frameInterval, 6 * frameInterval}, {false, shortInterval, longInterval}} {
		withNode(t, func(n *testNode) {
			expect := func(who string, v *testViewer, interval time.Duration, jitter string) {
				if got := v.intervals(); !slices.Equal(got, []time.Duration{interval}) {
					n.Errorf("audio %v: %s gets batches every %v, want %v", tc.audio, who, got, interval)
				}
				if catalogs := v.frames(n, 2); len(catalogs) != 1 || bytes.Count(catalogs[0], []byte(`"jitter":`+jitter)) != 2 {
					n.Errorf("%s has the catalogs %s", who, catalogs)
				}
			}
			viewers := n.joinMany("")
			n.publish(20, tc.audio)
			expect("a small audience", viewers[0], frameInterval, "100")

			viewers = append(viewers, n.join(""), n.join("heartbeat=1&jitter=1"), n.join("heartbeat=1"))
			checks := n.checks.Load()
			n.publish(100, tc.audio)
			expect("an early viewer", viewers[0], tc.short, "100")
			expect("a late viewer", viewers[smallAudience], tc.long, "200")
			expect("a player that follows the jitter", viewers[smallAudience+1], tc.long, "200")
			expect("a player with a fixed buffer", viewers[smallAudience+2], tc.short, "100")
			if got := n.checks.Load() - checks; got > 500 {
				n.Errorf("%d access checks for 100 frames", got)
			}

			time.Sleep(2 * longInterval) // the last frames must not wait for more
			received := 0
			for i, v := range viewers {
				if got := len(v.frames(n, 0)); got != n.frames {
					n.Errorf("viewer %d has %d of %d frames", i, got, n.frames)
				}
				received += len(slices.Concat(v.streams[1:]...))
			}
			if sent := n.sent.Load(); sent != int64(received) {
				n.Errorf("%d bytes were counted, and %d received", sent, received)
			}
			n.stream.End(n.init.Epoch)
			time.Sleep(time.Second)
			if got := viewers[smallAudience].closed(); got != errEnded.Error() {
				n.Errorf("closed with %q", got)
			}
		})
	}
}

func TestAccessIsWithdrawn(t *testing.T) {
	withNode(t, func(n *testNode) {
		viewers, owner := append(n.joinMany(""), n.join("")), n.join("secret")
		n.publish(40, true)
		n.token.Store(new("secret"))
		n.publish(1, true)
		for i, v := range viewers {
			if reason, frames := v.closed(), len(v.frames(n, 0)); reason != relay.ErrForbidden.Error() || frames > 40 {
				n.Errorf("viewer %d: closed with %q after %d frames", i, reason, frames)
			}
		}
		n.publish(40, true)
		if reason, frames := owner.closed(), len(owner.frames(n, 0)); reason != "" || frames != n.frames {
			n.Errorf("owner: closed with %q after %d frames", reason, frames)
		}
		n.token.Store(new("changed")) // while no media arrives
		time.Sleep(checkInterval)
		if reason := owner.closed(); reason != relay.ErrForbidden.Error() {
			n.Errorf("owner: closed with %q", reason)
		}
	})
}

func TestRevokedTokenGetsNoMoreFrames(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.token.Store(new("secret"))
		v := n.join("secret")
		n.publish(4, true)
		n.token.Store(new("changed"))
		n.publish(4, true)
		if reason, frames := v.closed(), len(v.frames(n, 0)); reason != relay.ErrForbidden.Error() || frames > 4 {
			n.Errorf("closed with %q after %d frames", reason, frames)
		}
	})
}

func TestVideoDoesNotStarveAudio(t *testing.T) {
	withNode(t, func(n *testNode) {
		n.padding = 8000 // 2 Mbit/s
		v := n.join("")
		n.publish(10, true)
		v.rate.Store(400_000 / 8)
		for range 30 {
			n.publish(10, true)
			if missing := n.frames/2 - len(v.frames(n, 1)); time.Duration(missing)*2*frameInterval > time.Second {
				t.Fatalf("audio is %d chunks behind after %d frames", missing, n.frames)
			}
		}
		v.rate.Store(0)
	})
}

func TestCostlyTransportNeedsCPU(t *testing.T) {
	withNode(t, func(n *testNode) {
		reserved := 0
		n.server.opts.Source.Capacity.ReserveCPU = func(optional bool) (func(), bool) {
			if optional {
				return nil, false
			}
			reserved++
			return func() { reserved-- }, true
		}
		for _, tc := range []struct {
			transport, query string
			admitted         bool
		}{{WebTransport, "heartbeat=1", false}, {WebTransport, "", true}, {WebSocket, "heartbeat=1", true}} {
			admitted := false
			r := httptest.NewRequest(http.MethodGet, Prefix+string(testStream)+"?"+tc.query, nil)
			n.server.Accept(httptest.NewRecorder(), r, tc.transport, func() (Conn, error) {
				admitted = true
				return nil, net.ErrClosed
			})
			if admitted != tc.admitted || reserved != 0 || n.server.sessionCount != 0 {
				t.Errorf("%+v: admitted %v, with %d reservations and %d sessions left", tc, admitted, reserved, n.server.sessionCount)
			}
		}
	})
}

func TestUnsubscribe(t *testing.T) {
	withNode(t, func(n *testNode) {
		v := n.join("")
		n.publish(10, true)
		assert.NoError(n, v.ws.WriteMessage(websocket.BinaryMessage, []byte{0x09, 0})) // FIN on the request for video
		n.publish(10, true)
		if video, audio := len(v.frames(n, 0)), len(v.frames(n, 1)); video != 10 || audio != 10 || v.resets != 1 {
			n.Errorf("%d video frames, %d audio chunks and %d resets", video, audio, v.resets)
		}
		if tracks := len(n.server.broadcasts[n.stream].tracks); tracks != 2 {
			n.Errorf("%d tracks are still running", tracks)
		}
	})
}

func TestStalledViewer(t *testing.T) {
	withNode(t, func(n *testNode) {
		viewers := append(n.joinMany(""), n.join(""))
		viewers[0].paused.Store(true)
		n.publish(int((stallTimeout-time.Second)/frameInterval), true)
		if !n.server.isCrowded() {
			n.Error("the session was closed early")
		}
		n.publish(int(4*time.Second/frameInterval), true)
		if n.server.isCrowded() {
			n.Error("the session is still open")
		}
		for _, v := range viewers[1:] {
			if got := len(v.frames(n, 0)); got != n.frames {
				n.Errorf("another viewer has %d of %d frames", got, n.frames)
			}
		}
	})
}

// TestGoroutinesPerViewer guards the memory per viewer, most of which would be stacks.
func TestGoroutinesPerViewer(t *testing.T) {
	withNode(t, func(n *testNode) {
		count := func() int {
			buf := make([]byte, 1<<20)
			return strings.Count(string(buf[:runtime.Stack(buf, true)]), "synctest bubble")
		}
		n.join("")
		before := count()
		n.joinMany("")
		if added := count() - before; added/smallAudience != 3 { // one is the test viewer's
			n.Errorf("%d goroutines for %d viewers", added, smallAudience)
		}
	})
}
