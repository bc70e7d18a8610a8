package peer

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/relay/hls"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const id = media.LiveID("7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11")

// testCluster is a cluster of nodes in one process.
type testCluster struct {
	t       testing.TB
	mu      sync.Mutex
	owner   string
	nodes   map[string]*node
	conns   map[string][]net.Conn // by source
	wrap    func(net.Conn) net.Conn
	mute    map[string]bool // sources whose writes are lost
	opens   int
	parents map[string]string // overrides the nodes' sources
	tcp     bool              // connect over loopback TCP
	all     sync.WaitGroup
}

// node is a node with its HLS server.
type node struct {
	*Relay
	web *hls.Server
}

func newTestCluster(t testing.TB) *testCluster {
	return &testCluster{t: t, nodes: map[string]*node{}, conns: map[string][]net.Conn{}, wrap: func(c net.Conn) net.Conn { return c }}
}

func (w *testCluster) own(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.owner = name
}

// node adds a node. It relays from source, or from the owner if that is "", and then from others.
func (w *testCluster) node(name, source string, others ...string) *node {
	w.t.Helper()
	reg := prometheus.NewRegistry()
	r := New(Options{
		Self: name, Network: from{w, name}, Hub: live.NewHub(live.DefaultConfig()), Log: slog.New(slog.DiscardHandler), Metrics: reg,
		Source: func(media.LiveID) (string, bool) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if parent := cmp.Or(w.parents[name], source); parent != "" && w.owner != name && w.owner != "" {
				return parent, true
			}
			return w.owner, w.owner != ""
		},
		Others: func(media.LiveID) []string { return others },
	})
	web, err := hls.New(r, nil, nil, hls.DefaultConfig(), reg)
	assert.NoError(w.t, err)
	n := &node{r, web}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[name] = n
	return n
}

// cut breaks all connections to a source.
func (w *testCluster) cut(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns[name] {
		_ = c.Close()
	}
	w.conns[name] = nil
}

// silence discards everything that a source sends from now on.
func (w *testCluster) silence(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mute = map[string]bool{name: true}
}

// sourceConn is a source's end of a connection.
type sourceConn struct {
	net.Conn
	testCluster *testCluster
	name        string
}

func (c sourceConn) Write(p []byte) (int, error) {
	c.testCluster.mu.Lock()
	mute := c.testCluster.mute[c.name]
	c.testCluster.mu.Unlock()
	if mute {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// kill ends a node.
func (w *testCluster) kill(name string) {
	w.mu.Lock()
	n := w.nodes[name]
	delete(w.nodes, name)
	w.mu.Unlock()
	w.cut(name)
	n.Close()
}

func (w *testCluster) close() {
	w.mu.Lock()
	all := []*node{}
	for _, n := range w.nodes {
		all = append(all, n)
	}
	w.mu.Unlock()
	for _, n := range all {
		n.web.Close()
		n.Close()
	}
	w.all.Wait()
}

type from struct {
	*testCluster
	name string
}

func (f from) Open(_ context.Context, node, service string) (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.opens++
	n := f.nodes[node]
	if n == nil || service != Service {
		return nil, errors.New("the node is not there")
	}
	a, b := net.Pipe()
	if f.tcp {
		a, b = pair(f.t)
	}
	f.conns[node] = append(f.conns[node], a, b)
	f.all.Go(func() { n.Serve(f.name, sourceConn{b, f.testCluster, node}) })
	return f.wrap(a), nil
}

// feed produces two-second segments of ten parts, each with five frames and their audio.
type feed struct {
	t      testing.TB
	s      *live.Stream
	epoch  media.Epoch
	init   *media.Init
	inits  uint32
	seq    uint64
	frame  uint64 // of the run
	v, a   int64
	size   int
	forced uint64 // segments without a keyframe after each that has one

	unrecorded bool
}

func (n *node) begin(t testing.TB, epoch media.Epoch) *feed {
	t.Helper()
	n.Hub.Pin(id)
	f := &feed{t: t, epoch: epoch, size: 500, s: n.Hub.Open(id, media.Position{Segment: 1})}
	f.run()
	return f
}

func unhex(t testing.TB, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(s)
	assert.NoError(t, err)
	return b
}

func tracks(t testing.TB) []media.Track {
	t.Helper()
	h, err := codec.ParseH264(unhex(t, "0164000dffe1001a6764000dacd941419f9f0110000003001000000303c0f142996001000468efbcb0fdf8f800"))
	assert.NoError(t, err)
	a, err := codec.ParseAAC([]byte{0x11, 0x90})
	assert.NoError(t, err)
	return []media.Track{
		{ID: 1, Codec: h, Timescale: 90000, Width: 320, Height: 180, FrameRate: 29.97, Bitrate: 2_000_000, Language: "und"},
		{ID: 2, Codec: a, Timescale: 48000, Channels: 2, Bitrate: 128_000, Language: "deu"},
	}
}

// run begins a run of chunks.
func (f *feed) run() {
	f.t.Helper()
	at := f.s.Position()
	f.init = &media.Init{
		Live: id, Epoch: f.epoch, Index: f.inits, Tracks: tracks(f.t), PartTarget: 210 * time.Millisecond, AudioPartTarget: 1050 * time.Millisecond,
		Segment: at.Segment, Discontinuity: at.Discontinuity, Reason: "start", Date: time.Date(2026, 5, 1, 12, 0, 0, 123456789, time.UTC),
		Start: media.TicksToDuration(f.v, 90000),
		Data:  map[media.RenditionID][]byte{media.Main: []byte("init " + f.epoch.String()), media.AudioOnly: []byte("audio init")},
	}
	f.inits++
	f.frame = 0
	assert.NoError(f.t, f.s.Begin(f.init))
}

// frames appends video frames and the audio that precedes them.
func (f *feed) frames(n int) {
	f.t.Helper()
	for range n {
		for media.TicksToDuration(f.a, 48000) <= media.TicksToDuration(f.v, 90000) {
			f.chunk(media.Chunk{Track: 2, DTS: f.a, Duration: 4096, Timescale: 48000, Independent: true}, 300)
			f.a += 4096
		}
		at := f.frame % 50
		f.chunk(media.Chunk{
			Track: 1, DTS: f.v, Duration: 3600, Timescale: 90000, Independent: f.frame%(50*(f.forced+1)) == 0, EndsPart: at%5 == 4, EndsSegment: at == 49,
		}, f.size)
		f.v += 3600
		f.frame++
	}
}

func (f *feed) chunk(c media.Chunk, size int) {
	f.t.Helper()
	at := f.frame % 50
	c.Live, c.Epoch, c.Seq, c.Segment, c.Part = id, f.epoch, f.seq, f.init.Segment+f.frame/50, uint32(at/5)
	c.Data, c.Unrecorded = make([]byte, size), f.unrecorded
	binary.BigEndian.PutUint64(c.Data, f.seq)
	binary.BigEndian.PutUint64(c.Data[size-8:], f.epoch.N)
	f.seq++
	assert.NoError(f.t, f.s.Append(&c))
}

// get requests a file from a node's HLS server.
func (n *node) get(ctx context.Context, file string) *httptest.ResponseRecorder {
	rec := httptest.NewRecorder()
	n.web.ServeHTTP(rec, httptest.NewRequest(http.MethodGet, hls.Prefix+string(id)+"/"+file, nil).WithContext(ctx))
	return rec
}

// text returns all of the stream's playlists as the node serves them.
func (n *node) text(t testing.TB) string {
	all := ""
	for _, file := range []string{"master.m3u8", "main.m3u8", "audio.m3u8", "main.m3u8?_HLS_skip=YES", "classic-main.m3u8"} {
		rec := n.get(t.Context(), file)
		all += file + " " + http.StatusText(rec.Code) + "\n" + rec.Body.String()
	}
	return all
}

var eventually = assert.Poller{Timeout: 10 * time.Second, Interval: time.Millisecond}

// lists describes the segments and progress of the node's stream.
func (n *node) lists() string {
	s, ok := n.Hub.Stream(id)
	if !ok {
		return ""
	}
	at, _ := s.Cursor()
	all := fmt.Sprintf("%v %v\n", at, s.Info().Rates)
	for _, r := range []media.RenditionID{media.Main, media.AudioOnly} {
		if w := s.Window(r); w != nil {
			all += string(m3u8.AppendMedia(nil, &m3u8.MediaPlaylist{Window: w}))
		}
	}
	return all
}

// same waits until two nodes list the same segments, and checks that their playlists are identical.
func same(t testing.TB, a, b *node) {
	t.Helper()
	if !eventually.Wait(func() bool { return a.lists() == b.lists() }) {
		t.Fatalf("%s and %s differ:\n%s", a.Self, b.Self, differ(a.lists(), b.lists()))
	}
	if x, y := a.text(t), b.text(t); x != y {
		t.Fatalf("%s and %s differ:\n%s", a.Self, b.Self, differ(x, y))
	}
}

func follow1(t testing.TB, n *node) *live.Stream {
	t.Helper()
	s, err := n.Follow(t.Context(), id)
	assert.NoError(t, err)
	return s
}

// differ returns the lines that only x has, marked "-", and those that only y has, marked "+".
func differ(x, y string) string {
	a, b := strings.Split(x, "\n"), strings.Split(y, "\n")
	// common[i][j] is the length of the longest common subsequence of a[i:] and b[j:].
	common := make([][]int, len(a)+1)
	for i := len(a); i >= 0; i-- {
		common[i] = make([]int, len(b)+1)
		for j := len(b) - 1; j >= 0 && i < len(a); j-- {
			common[i][j] = max(common[i+1][j], common[i][j+1])
			if a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	var out strings.Builder
	for i, j := 0, 0; i < len(a) || j < len(b); {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			i, j = i+1, j+1
		case j == len(b) || i < len(a) && common[i+1][j] >= common[i][j+1]:
			fmt.Fprintf(&out, "-%d: %s\n", i+1, a[i])
			i++
		default:
			fmt.Fprintf(&out, "+%d: %s\n", j+1, b[j])
			j++
		}
	}
	return out.String()
}

// pair returns both ends of a loopback connection.
func pair(t testing.TB) (a, b net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Error(err)
		return net.Pipe()
	}
	defer func() { _ = l.Close() }()
	if a, err = net.Dial("tcp", l.Addr().String()); err == nil {
		b, err = l.Accept()
	}
	if err != nil {
		t.Error(err)
		return net.Pipe()
	}
	return a, b
}
