package hls

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

// hlsjs is the web UI's player library. npm ci in internal/web installs it.
const hlsjs = "../../internal/web/node_modules/hls.js/dist/hls.light.min.js"

// footage is playable video: an init segment and one frame per chunk, with a keyframe every second.
type footage struct {
	init   []byte
	avcC   []byte
	frames [][]byte
}

func newFootage(t *testing.T) footage {
	t.Helper()
	data := clips.Encode(t, "-f lavfi -i testsrc2=size=160x90:rate=25 -t 40 "+
		"-c:v libx264 -preset ultrafast -tune zerolatency -g 25 -bf 0 -b:v 100k -pix_fmt yuv420p "+
		"-video_track_timescale 90000 -movflags frag_every_frame+empty_moov+default_base_moof footage.mp4")
	var f footage
	for len(data) >= 8 {
		size := int(binary.BigEndian.Uint32(data))
		if size < 8 || size > len(data) {
			t.Fatal("ffmpeg wrote an invalid box")
		}
		box, kind := data[:size], string(data[4:8])
		data = data[size:]
		switch kind {
		case "ftyp", "moov":
			f.init = append(f.init, box...)
		case "moof":
			f.frames = append(f.frames, bytes.Clone(box))
		case "mdat":
			last := &f.frames[len(f.frames)-1]
			*last = append(*last, box...)
		}
	}
	at := bytes.Index(f.init, []byte("avcC"))
	if at < 4 || len(f.frames) != 1000 {
		t.Fatalf("ffmpeg wrote %d frames", len(f.frames))
	}
	f.avcC = f.init[at+4 : at-4+int(binary.BigEndian.Uint32(f.init[at-4:]))]
	return f
}

// play feeds a hub with 0.2 s parts and 2 s segments until stop is closed. Eight seconds are
// available when it returns.
func (f *footage) play(t *testing.T, hub *live.Hub, stop <-chan struct{}) (ended <-chan struct{}) {
	t.Helper()
	c, err := codec.ParseH264(f.avcC)
	assert.NoError(t, err)
	s := hub.Open(liveID, media.Position{})
	err = s.Begin(&media.Init{
		Live: liveID, Epoch: media.Epoch{N: 1}, PartTarget: 210 * time.Millisecond, AudioPartTarget: time.Second, Date: time.Now(),
		Tracks: []media.Track{{ID: 1, Codec: c, Timescale: 90000, Width: 160, Height: 90, FrameRate: 25, Bitrate: 100_000}},
		Data:   map[media.RenditionID][]byte{media.Main: f.init},
	})
	assert.NoError(t, err)
	const backlog = 200
	put := func(i int) {
		if err := s.Append(&media.Chunk{
			Live: liveID, Epoch: media.Epoch{N: 1}, Seq: uint64(i), Track: 1, DTS: int64(i) * frame, Duration: frame, Timescale: 90000,
			Independent: i%25 == 0, Segment: uint64(i / 50), Part: uint32(i % 50 / 5), EndsPart: i%5 == 4, EndsSegment: i%50 == 49, Data: f.frames[i],
		}); err != nil {
			t.Error(err)
		}
	}
	for i := range backlog {
		put(i)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(time.Second / 25)
		defer tick.Stop()
		for i := backlog; i < len(f.frames); i++ {
			select {
			case <-stop:
				return
			case <-tick.C:
				put(i)
			}
		}
	}()
	return done
}

// testNode is a node's HTTP server.
type testNode struct {
	*httptest.Server
	hls      *Server
	silent   atomic.Bool // accepts requests but never responds
	requests atomic.Int64
	quit     chan struct{}
	kill     sync.Once
}

func (s *testNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	if s.silent.Load() {
		select {
		case <-r.Context().Done():
		case <-s.quit:
		}
		return
	}
	s.hls.ServeHTTP(w, r)
}

// startNodes starts nodes that share a hub and steer to each other.
func startNodes(t *testing.T, hub *live.Hub, n int) []*testNode {
	t.Helper()
	all := make([]*testNode, n)
	for i := range all {
		s := &testNode{quit: make(chan struct{})}
		var err error
		s.hls, err = New(hub, nil, nil, DefaultConfig(), prometheus.NewRegistry())
		assert.NoError(t, err)
		s.Server = httptest.NewUnstartedServer(s)
		all[i] = s
		t.Cleanup(s.crash)
	}
	addresses := make([]string, n)
	for i, s := range all {
		addresses[i] = "http://" + s.Listener.Addr().String()
	}
	for i, s := range all {
		s.hls.Steer(func() []Pathway {
			var list []Pathway
			for j, a := range addresses {
				list = append(list, Pathway{ID: fmt.Sprintf("node%d", j), URL: a, Own: i == j, Near: true, Up: true})
			}
			return list
		})
		s.Start()
	}
	return all
}

// crash closes all connections and the listener.
func (s *testNode) crash() {
	s.kill.Do(func() {
		close(s.quit)
		s.Listener.Close()
		s.CloseClientConnections()
		s.hls.Close()
		s.Close()
	})
}

// playerPage mirrors internal/web/ui/player/hls/hls.ts: one attempt, low latency, and shorter timeouts
// when there are other nodes. It records when media first arrives from each node.
const playerPage = `<!doctype html><title>player</title><video muted playsinline></video><script src="/hls.js"></script><script>
const once = (first, whole) => ({ default: { maxTimeToFirstByteMs: first, maxLoadTimeMs: whole, timeoutRetry: null, errorRetry: null } });
const video = document.querySelector("video");
const seen = {}, fatal = [], waits = [];
const hls = new Hls({ lowLatencyMode: true, enableWorker: false, playlistLoadPolicy: once(9000, 12000), fragLoadPolicy: once(6000, 20000), testBandwidth: false });
hls.on(Hls.Events.MANIFEST_PARSED, () => {
	if (hls.pathways.length < 2) return;
	const again = { maxNumRetry: 1, retryDelayMs: 0, maxRetryDelayMs: 0 };
	hls.config.playlistLoadPolicy = once(3000, 12000);
	hls.config.fragLoadPolicy = { default: { maxTimeToFirstByteMs: 3000, maxLoadTimeMs: 20000, timeoutRetry: again, errorRetry: again } };
});
hls.on(Hls.Events.FRAG_LOADED, (_, { frag, part }) => { seen[new URL((part ?? frag).url).origin] ??= performance.now(); });
hls.on(Hls.Events.ERROR, (_, e) => { if (e.fatal) fatal.push(e.details); });
video.addEventListener("waiting", () => waits.push(performance.now()));
const start = (url) => { hls.loadSource(url); hls.attachMedia(video); video.play(); };
</script>`

// TestPlayerLeavesADeadNode checks that a browser continues from another node: at once if its node
// refuses connections, and after a timeout if the node stops responding.
func TestPlayerLeavesADeadNode(t *testing.T) {
	code, err := os.ReadFile(hlsjs)
	if err != nil {
		testenv.Missing(t, "run npm ci in internal/web (make deps does): %v", err)
	}
	footage := newFootage(t)
	pages := http.NewServeMux()
	pages.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte(playerPage))
	})
	pages.HandleFunc("/hls.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(code)
	})
	pageServer := httptest.NewServer(pages) // a different origin from the nodes
	t.Cleanup(pageServer.Close)
	b := browser.Start(t)

	for name, tc := range map[string]struct {
		kill  func(*testNode)
		limit time.Duration // until media comes from the other node
	}{
		"dead":   {(*testNode).crash, 2 * time.Second},
		"silent": {func(s *testNode) { s.silent.Store(true) }, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// The footage is finite, so it starts only once the page has loaded.
			p := b.Open(t, browser.Emulation{})
			p.Goto(pageServer.URL)
			hub := live.NewHub(live.DefaultConfig())
			stop := make(chan struct{})
			ended := footage.play(t, hub, stop)
			defer func() { close(stop); <-ended }()
			all := startNodes(t, hub, 2)
			const long = 30 * time.Second
			p.Do(`start("` + all[0].URL + base + `master.m3u8")`)
			p.Wait(long, `video.currentTime > 0 && !video.paused && Object.keys(seen).length === 1`)
			at := browser.Eval[float64](p, `video.currentTime`)
			p.Wait(long, fmt.Sprintf(`video.currentTime > %g`, at+1.5))
			if n := all[1].requests.Load(); n != 0 {
				t.Errorf("the other node got %d requests before the failure", n)
			}
			at = browser.Eval[float64](p, `waits.length = 0, window.killed = performance.now(), video.currentTime`)
			tc.kill(all[0])
			p.Wait(long, `seen["`+all[1].URL+`"]`)
			p.Wait(long, fmt.Sprintf(`video.currentTime > %g`, at+4.5))
			took := time.Duration(browser.Eval[float64](p, `seen["`+all[1].URL+`"] - killed`) * float64(time.Millisecond))
			stalls := browser.Eval[int](p, `waits.length`)
			t.Logf("%d stalls", stalls)
			testenv.Within(t, "switching to the other node", took, tc.limit)
			if fatal := browser.Eval[[]string](p, `fatal`); len(fatal) != 0 {
				t.Errorf("the player gave up: %q", fatal)
			}
		})
	}
}
