//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// startSteeringCluster starts three nodes, each with its own public URL.
func startSteeringCluster(t *testing.T, lives ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, ids: map[string]string{}, keys: map[string]string{}}
	for i := range 3 {
		at := foreign.FreeAddress(t)
		o := node.Options{Replay: true, Args: []string{
			"--cluster.name", fmt.Sprint("n", i), "--http", at, "--cluster.url", "http://" + at, "--ingest.max-bit-rate", "100000000",
		}}
		if i == 0 {
			o.Lives = lives
		}
		c.nodes = append(c.nodes, node.Start(t, o))
		c.data = append(c.data, c.nodes[i].Data)
	}
	for _, l := range lives {
		c.ids[l], c.keys[l] = c.nodes[0].ID(l), c.nodes[0].Key(l)
	}
	c.joinAll()
	return c
}

// replayOf waits for the replay of a stream's only broadcast and returns its UUID.
func (c *cluster) replayOf(live string) string {
	c.t.Helper()
	c.awaitSingleReplay(live)
	ctx := c.within(10 * time.Second)
	root, err := c.nodes[0].LogIn(ctx, "root", node.RootPassword)
	assert.NoError(c.t, err)
	var list struct {
		Data []struct {
			Replay *struct{ UUID string } `json:"replayVideo"`
		} `json:"data"`
	}
	if err := root.Call(ctx, http.MethodGet, "/api/v1/videos/live/"+c.id(live)+"/sessions", nil, &list); err != nil || len(list.Data) != 1 {
		c.t.Fatal(list, err)
	}
	return list.Data[0].Replay.UUID
}

// steeringOrder returns the indexes of the nodes in node i's steering manifest.
func (c *cluster) steeringOrder(i int, manifest string) (order []int, err error) {
	status, text, err := c.nodes[i].Get(c.within(10*time.Second), c.nodes[i].URL(manifest))
	var m struct {
		Priority []string `json:"PATHWAY-PRIORITY"`
	}
	if err != nil || status != http.StatusOK || json.Unmarshal(text, &m) != nil {
		return nil, fmt.Errorf("n%d: %s: %d %s (%w)", i, manifest, status, text, err)
	}
	ids := map[string]int{}
	for _, n := range c.status(i).Nodes {
		for at, m := range c.nodes {
			if m != nil && n.URL == "http://"+m.HTTP {
				ids[n.ID] = at
			}
		}
	}
	for _, p := range m.Priority {
		for id, at := range ids {
			if strings.HasPrefix(id, p) {
				order = append(order, at)
			}
		}
	}
	return order, nil
}

// hasCopy reports whether a recording is on node i's disk.
func (c *cluster) hasCopy(i int, session string) bool {
	all, err := filepath.Glob(filepath.Join(c.data[i], "recordings", session, "*"))
	return err == nil && len(all) > 0
}

// steeredPage plays from the start with a small buffer. It records which nodes served media and how
// long the video stalled.
const steeredPage = `<!doctype html><title>player</title><video muted playsinline></video><script src="/hls.js"></script><script>
const once = (first, whole) => ({ default: { maxTimeToFirstByteMs: first, maxLoadTimeMs: whole, timeoutRetry: null, errorRetry: null } });
const again = { maxNumRetry: 1, retryDelayMs: 0, maxRetryDelayMs: 0 };
const video = document.querySelector("video");
const seen = {}, fatal = [];
let still = 0, last = 0, at = performance.now();
const hls = new Hls({
	enableWorker: false, startPosition: 0, maxBufferLength: 4, maxMaxBufferLength: 4, backBufferLength: 8, testBandwidth: false,
	manifestLoadPolicy: once(8000, 10000), playlistLoadPolicy: once(3000, 12000), liveMaxLatencyDuration: Infinity, liveSyncDuration: 100,
	fragLoadPolicy: { default: { maxTimeToFirstByteMs: 3000, maxLoadTimeMs: 20000, timeoutRetry: again, errorRetry: again } },
});
hls.on(Hls.Events.FRAG_LOADED, (_, { frag }) => { seen[new URL(frag.url).origin] = performance.now(); });
hls.on(Hls.Events.ERROR, (_, e) => { if (e.fatal) fatal.push(e.details); });
setInterval(() => {
	const now = performance.now();
	if (video.currentTime > last || video.ended) { last = video.currentTime; at = now; }
	still = Math.max(still, now - at);
}, 50);
const start = (url) => { hls.loadSource(url); hls.attachMedia(video); video.play(); };
</script>`

// servePlayerPage serves steeredPage from a separate origin.
func servePlayerPage(t *testing.T) (url string) {
	t.Helper()
	code, err := os.ReadFile("../web/node_modules/hls.js/dist/hls.light.min.js")
	if err != nil {
		t.Fatalf("run npm ci in internal/web (make deps does): %v", err)
	}
	pages := http.NewServeMux()
	pages.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte(steeredPage))
	})
	pages.HandleFunc("/hls.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(code)
	})
	s := httptest.NewServer(pages)
	t.Cleanup(s.Close)
	return s.URL
}

// maxFailoverStall is how long the video may stall when a node dies.
const maxFailoverStall = 4 * time.Second

// TestReplayFailover kills the node that serves a replay, to the watch page and to a standalone
// player, and a rewound stream. All must continue from another node.
func TestReplayFailover(t *testing.T) {
	parallelHeavy(t, 35*time.Second)
	c := startSteeringCluster(t, "stage", "hall")
	path := clips.File(t, "-f lavfi -i testsrc2=size=160x90:rate=10 -f lavfi -i sine=sample_rate=48000 -t 80"+
		" -c:v libx264 -preset ultrafast -pix_fmt yuv420p -b:v 60k -g 20 -keyint_min 20 -sc_threshold 0 -c:a aac -aac_coder fast -b:a 48k minute.flv")
	over := func(p *program) {
		t.Helper()
		select {
		case <-p.ended:
			if p.err != nil {
				t.Fatalf("ffmpeg: %v: %s", p.err, p.output())
			}
		case <-time.After(waitTimeout):
			t.Fatalf("ffmpeg did not exit: %s", p.output())
		}
	}
	publish := func(i int, live string) *program {
		p, err := startProcess(t, nil, "ffmpeg", "-v", "error", "-nostdin", "-readrate", "20", "-i", path, "-c", "copy", "-f", "flv", c.nodes[i].Server()+"/"+c.keys[live])
		assert.NoError(t, err)
		return p
	}
	over(publish(1, "stage"))
	uuid := c.replayOf("stage")
	const prefix = "/static/streaming-playlists/hls/"
	manifest := prefix + uuid + "/" + uuid + "-steering.json"
	var order []int
	c.await(c.within(20*time.Second), "all nodes steer to the two that have the replay", func() error {
		for i := range c.nodes {
			now, err := c.steeringOrder(i, manifest)
			if err != nil || len(now) != 3 {
				return fmt.Errorf("n%d steers to %v (%w)", i, now, err)
			}
			if i == 0 {
				order = now
			}
			// Load may change which node is first, but a node without the recording is always last.
			if now[2] != order[2] {
				return fmt.Errorf("n%d steers to %v, n0 to %v", i, now, order)
			}
		}
		for i := range c.nodes {
			if has := c.hasReplay(i); has != (i != order[2]) {
				return fmt.Errorf("n%d has the replay: %v; steering order %v", i, has, order)
			}
		}
		return nil
	})
	at := order[0]
	t.Logf("nodes %v have the replay; killing n%d", order[:2], at)
	stop := c.encode(at, "hall")
	c.awaitSequence("the stream is live", 20*time.Second, func(top uint64, _ string) bool { return top >= 1 }, c.watch(order[1], "hall"))
	c.await(c.within(20*time.Second), "the stream is long enough to rewind", func() error {
		status, text, err := c.nodes[at].Get(c.within(5*time.Second), c.nodes[at].URL(prefix+c.id("hall")+"/dvr-main.m3u8"))
		if err != nil || status != http.StatusOK || strings.Count(string(text), "#EXTINF") < 6 {
			return fmt.Errorf("%d %.300s (%w)", status, text, err)
		}
		return nil
	})

	b := browser.Shared(t)
	place := servePlayerPage(t)
	origin := "http://" + c.nodes[at].HTTP
	replay, back, page := b.Open(t, smallWindow), b.Open(t, smallWindow), b.Open(t, smallWindow)
	page.Goto(c.nodes[at].URL("/w/" + uuid))
	replay.Goto(place)
	replay.Do(`start("` + origin + prefix + uuid + "/" + uuid + `-master.m3u8")`)
	page.Wait(waitTimeout, `document.querySelector('.player[data-phase=playing]')`)
	back.Goto(place)
	back.Do(`start("` + origin + prefix + c.id("hall") + `/dvr.m3u8")`)
	both := map[string]*browser.Page{"the replay": replay, "the rewound stream": back}
	for what, p := range both {
		p.Wait(waitTimeout, `video.currentTime > 1 && !video.paused`)
		if from := browser.Eval[map[string]float64](p, `seen`); from[origin] == 0 || len(from) != 1 {
			t.Errorf("%s plays from %v, not from %s", what, from, origin)
		}
		p.Do(`still = 0, at = performance.now(), window.was = video.currentTime`)
	}
	page.Do(`window.was = document.querySelector('video').currentTime`)
	c.kill(at)
	stop()
	for _, p := range both {
		p.Do(`window.was = video.currentTime`) // a busy machine may have played much further
	}
	for what, p := range both {
		p.Wait(waitTimeout, `video.currentTime > was + 8`)
		stall := time.Duration(browser.Eval[float64](p, `still`) * float64(time.Millisecond)).Round(time.Millisecond)
		from := browser.Eval[map[string]float64](p, `seen`)
		testenv.Within(t, "the longest stall of "+what, stall, maxFailoverStall)
		if len(from) < 2 {
			t.Errorf("%s came only from %v", what, from)
		}
		if fatal := browser.Eval[[]string](p, `fatal`); len(fatal) > 0 {
			t.Errorf("the player of %s gave up: %q", what, fatal)
		}
	}
	// Seek beyond the page's buffer.
	page.Do(`(() => { const v = document.querySelector('video'); v.currentTime = 60; })()`)
	began := time.Now()
	page.Wait(waitTimeout, `document.querySelector('video').currentTime > 62`)
	testenv.Within(t, "playing 2 s after a seek", time.Since(began), 2*time.Second+maxFailoverStall)
	if !slices.ContainsFunc(page.Requests(), func(r string) bool {
		return strings.HasPrefix(r, "http://") && !strings.HasPrefix(r, origin) && strings.Contains(r, prefix)
	}) {
		t.Error("the page sent no request to another node")
	}
}

// hasReplay reports whether node i has any complete recording.
func (c *cluster) hasReplay(i int) bool {
	all, err := os.ReadDir(filepath.Join(c.data[i], "recordings"))
	return err == nil && slices.ContainsFunc(all, func(e os.DirEntry) bool { return len(e.Name()) == 36 && c.hasCopy(i, e.Name()) })
}

// TestSteeringOverHTTPS checks that HTTPS pages are steered only to nodes that have an HTTPS URL.
func TestSteeringOverHTTPS(t *testing.T) {
	parallel(t, 10*time.Second)
	c := &cluster{t: t, ids: map[string]string{}, keys: map[string]string{}}
	for i, url := range []string{"", "https://n1.example.org", "http://n2.example.org"} {
		o := node.Options{Args: []string{"--cluster.name", fmt.Sprint("n", i), "--public-url", "https://live.example.org"}}
		if url != "" {
			o.Args = append(o.Args, "--cluster.url", url)
		}
		if i == 0 {
			o.Lives = []string{"stage"}
		}
		c.nodes, c.data = append(c.nodes, node.Start(t, o)), append(c.data, "")
	}
	c.ids["stage"], c.keys["stage"] = c.nodes[0].ID("stage"), c.nodes[0].Key("stage")
	c.joinAll()
	defer c.encode(0, "stage")()
	// n1 has no alternative to offer: n0 has no URL of its own, and n2 has no HTTPS URL. n2 serves
	// its pages over HTTP.
	for i, want := range [][]string{{"https://n1.example.org"}, nil, nil} {
		c.await(c.within(20*time.Second), "the playlist names the right nodes", func() error {
			for _, file := range []string{"master.m3u8", "classic.m3u8"} {
				status, text, err := c.nodes[i].Get(c.within(5*time.Second), c.nodes[i].URL("/static/streaming-playlists/hls/"+c.id("stage")+"/"+file))
				if err != nil || status != http.StatusOK {
					return fmt.Errorf("n%d: %d %s (%w)", i, status, text, err)
				}
				if strings.Contains(string(text), "http://") {
					return fmt.Errorf("n%d: %s", i, text)
				}
				for _, u := range want {
					if !strings.Contains(string(text), u) {
						return fmt.Errorf("n%d does not name %s:\n%s", i, u, text)
					}
				}
				if want == nil && strings.Contains(string(text), "STEERING") {
					return fmt.Errorf("n%d has no node to steer to:\n%s", i, text)
				}
			}
			return nil
		})
	}
}
