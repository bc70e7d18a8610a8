package volunteer

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/relay"
	"shoal/relay/hls"
	"shoal/relay/mesh"
	"shoal/relay/peer"
	"shoal/relay/volunteer/link"
	"shoal/relay/volunteer/pool"
)

const (
	streamID   media.LiveID = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	patience                = 3 * time.Minute // a dropped mesh link is retried after one
	partLength              = 200 * time.Millisecond
)

var partData = bytes.Repeat([]byte("part"), 2500)

// instance is the relay-facing half of a cluster whose nodes all have one live stream. It is their gate.
type instance struct {
	t                 *testing.T
	internet          *internet // nil if the test uses loopback
	settings          *siteconfig.Store
	hub               *live.Hub
	nodes             []*testNode
	private, unlisted atomic.Bool
	video             atomic.Bool // parts have frames of realistic sizes, instead of partData
	published         sync.Map    // of time.Time, by the sequence number that follows a part
}

type testNode struct {
	*pool.Pool
	link.Peer
	conn net.PacketConn
	web  pipeListener
	stop func()
}

func (in *instance) AdmitEpoch(media.LiveID, media.Epoch, bool) bool { return true }

func (in *instance) Admit(id media.LiveID, _ string) relay.Verdict {
	if id != streamID || in.private.Load() {
		return relay.Forbidden
	}
	return relay.Open
}

var eventually = assert.Poller{Timeout: patience, Interval: 20 * time.Millisecond}

// background runs a function until the test ends or stop is called.
func background(t *testing.T, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func loopback(t *testing.T) net.PacketConn {
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	assert.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func loopbackWebRTC(t *testing.T) *webrtc.API {
	mux := webrtc.NewICEUDPMux(nil, loopback(t))
	t.Cleanup(func() { _ = mux.Close() })
	var s webrtc.SettingEngine
	s.SetICEUDPMux(mux)
	s.SetIncludeLoopbackCandidate(true)
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	return webrtc.NewAPI(webrtc.WithSettingEngine(s), webrtc.WithMediaEngine(&webrtc.MediaEngine{}))
}

// simulate runs a test in virtual time, where WebRTC cannot connect.
func simulate(t *testing.T, nodes []string, test func(*testing.T, *instance)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, newInstance(t, newInternet(t), nodes...)) })
}

func (in *instance) socket() net.PacketConn {
	if in.internet == nil {
		return loopback(in.t)
	}
	return in.internet.socket(in.t)
}

func (in *instance) webRTC() *webrtc.API {
	if in.internet == nil {
		return loopbackWebRTC(in.t)
	}
	return nil
}

func newInstance(t *testing.T, network *internet, names ...string) *instance {
	db := fsmtest.New(t, siteconfig.Register)
	in := &instance{t: t, internet: network, settings: siteconfig.New(db, db), hub: live.NewHub(live.DefaultConfig())}
	in.publish()
	for _, name := range names {
		conn := in.socket()
		in.nodes = append(in.nodes, &testNode{Peer: link.Peer{ID: name, Addresses: []string{conn.LocalAddr().String()}}, conn: conn})
	}
	for _, n := range in.nodes {
		in.start(n)
	}
	return in
}

// publish appends a part of 0.2 s five times a second.
func (in *instance) publish() {
	aac, err := codec.ParseAAC([]byte{0x11, 0x90})
	assert.NoError(in.t, err)
	s, epoch := in.hub.Open(streamID, media.Position{}), media.Epoch{N: 1}
	assert.NoError(in.t, s.Begin(&media.Init{
		Live: streamID, Epoch: epoch, PartTarget: 210 * time.Millisecond, Date: time.Now(),
		Tracks: []media.Track{{ID: 1, Codec: aac, Timescale: 25}}, Data: map[media.RenditionID][]byte{media.Main: []byte("init")},
	}))
	var seq, frame uint64
	next := func(frames uint64, data []byte) {
		part, end := frame/5, frame+frames
		err := s.Append(&media.Chunk{
			Live: streamID, Epoch: epoch, Seq: seq, Segment: part / 10, Part: uint32(part % 10), Track: 1, DTS: int64(frame), Timescale: 25,
			Duration: int64(frames), Independent: frames > 1 || frame%50 == 0, EndsPart: end%5 == 0, EndsSegment: end%50 == 0, Data: data,
		})
		if err != nil {
			in.t.Error(err)
		}
		if seq, frame = seq+1, end; end%5 == 0 {
			in.published.Store(seq, time.Now())
		}
	}
	for range 15 {
		next(5, partData)
	}
	background(in.t, func(ctx context.Context) {
		for ctx.Err() == nil {
			if frame%5 != 0 || in.video.Load() {
				time.Sleep(partLength / 5)
				next(1, make([]byte, frameSize(frame)))
			} else if retry.Sleep(ctx, partLength) == nil {
				next(5, partData)
			}
		}
	})
}

// frameSize returns the bytes in a frame of a stream of 1.1 Mbit/s, with a keyframe every 2 s.
func frameSize(frame uint64) int {
	if frame%50 == 0 {
		return 45_000
	}
	return 4700
}

func (in *instance) start(n *testNode) {
	t, log, metrics := in.t, slog.New(slog.DiscardHandler), prometheus.NewRegistry()
	source := peer.New(peer.Options{Self: n.ID, Hub: in.hub, Log: log, Metrics: metrics, Source: func(media.LiveID) (string, bool) { return n.ID, true }})
	t.Cleanup(source.Close)
	swarms := mesh.New(mesh.Options{
		Source: &relay.Source{Lives: in.hub, Gate: in}, Metrics: metrics,
		Scope: func() mesh.Scope { return mesh.Everybody }, STUN: func(*http.Request) string { return "" },
	})
	mux := serveHLS(t, in.hub, in)
	mux.Handle(mesh.Pattern, swarms)
	n.web = make(pipeListener)
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(n.web) }()
	t.Cleanup(func() { _ = server.Close() })
	t.Cleanup(swarms.Close)
	n.Pool = pool.New(pool.Options{
		Self: n.ID, Settings: in.settings, Port: n.conn.LocalAddr().(*net.UDPAddr).Port, Gate: in, ServeMedia: source.ServeGuest, Mesh: swarms,
		Obstacle: func() string { return "" }, Log: log, Metrics: metrics, Open: in.open,
		Nodes: func() (all []link.Peer) {
			for _, n := range in.nodes {
				all = append(all, n.Peer)
			}
			return all
		},
		Peers: func() (all []string) {
			for _, other := range in.nodes {
				if other != n {
					all = append(all, other.ID)
				}
			}
			return all
		},
		Streams: func() []link.Stream {
			return []link.Stream{{ID: streamID, Title: "Concert", State: "live", Unlisted: in.unlisted.Load(), EmbeddedLanguage: "fr"}}
		},
	})
	transport := &quic.Transport{Conn: n.conn}
	listener, err := transport.Listen(&tls.Config{GetConfigForClient: n.TLS}, nil)
	assert.NoError(t, err)
	n.stop = background(t, func(ctx context.Context) {
		var serving sync.WaitGroup
		serving.Go(func() {
			for conn, err := listener.Accept(ctx); err == nil; conn, err = listener.Accept(ctx) {
				serving.Go(func() { n.Serve(conn) })
			}
		})
		_ = n.Run(ctx)
		_ = transport.Close()
		serving.Wait()
	})
}

func (in *instance) open(_ context.Context, id, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	for _, n := range in.nodes {
		if n.ID == id {
			go n.ServeStatus("", far)
		}
	}
	return near, nil
}

func serveHLS(t *testing.T, hub hls.Hub, gate relay.Gate) *http.ServeMux {
	server, err := hls.New(hub, gate, nil, hls.DefaultConfig(), prometheus.NewRegistry())
	assert.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle(hls.Prefix, server)
	return mux
}

func (in *instance) invite() link.Invitation {
	invitation, err := in.nodes[0].Invite(in.t.Context(), "Ada", "", time.Now())
	assert.NoError(in.t, err)
	return invitation
}

// status returns what the last node's admin sees of the first relay.
func (in *instance) status() pool.RelayStatus {
	status, err := in.nodes[len(in.nodes)-1].Status(in.t.Context())
	assert.NoError(in.t, err)
	return status.Relays[0]
}

type testRelay struct {
	*Relay
	mux *http.ServeMux
}

func (in *instance) startRelay(invitation link.Invitation, store *Store) *testRelay {
	t := in.t
	r := New(Options{
		Invitation: invitation, UploadLimit: DefaultUploadLimit, Version: "test", Conn: in.socket(), Window: live.DefaultConfig(),
		WebRTC: in.webRTC(), Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Metrics: prometheus.NewRegistry(),
	})
	mux := serveHLS(t, r.Streams, r)
	r.Mount(mux, store)
	background(t, func(ctx context.Context) {
		if err := r.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	return &testRelay{r, mux}
}

func (r *testRelay) call(method, path string, body io.Reader) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.mux.ServeHTTP(w, httptest.NewRequest(method, path, body))
	return w
}

// plays reports whether a viewer on the relay's network gets the newest part.
func (r *testRelay) plays() bool {
	dir := hls.Prefix + string(streamID) + "/"
	parts := partPattern.FindAllStringSubmatch(r.call("GET", dir+"main.m3u8", nil).Body.String(), -1)
	return parts != nil && bytes.Equal(r.call("GET", dir+parts[len(parts)-1][1], nil).Body.Bytes(), partData)
}
